// Writes the pictures of the lab that README and the book show: node course/lab/film.js
// It needs Chromium, and the packages that `npm --prefix course/lab ci` installs.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import gifenc from "gifenc";
import { PNG } from "pngjs";

import { browser, open, page, until } from "./tests/browser.js";

const SIZE = { width: 1152, height: 648 };
const pathOf = (name) => fileURLToPath(new URL(`../../docs/pictures/${name}`, import.meta.url));

/** The frames of the film, each with its pixels and the milliseconds for which it stays. */
const frames = [];
const hold = async (delay) => frames.push({ pixels: PNG.sync.read(await page.screenshot()).data, delay });

/** Shows a pointer on an element, because a screenshot has none, and then clicks there. */
async function press(target, delay) {
  await target.hover();
  const { x, y, width, height } = await target.boundingBox();
  const pointer = await page.evaluateHandle(
    ([left, top]) => {
      // Only a popover is drawn above the open menu.
      const node = Object.assign(document.createElement("div"), { popover: "manual" });
      node.style.cssText = `inset: ${top}px auto auto ${left}px; border: 0; padding: 0; background: none`;
      node.innerHTML = '<svg width="26" height="34"><path d="M2 2v26l7-6l4 10l5-2l-4-10h9z" stroke="#fff"/></svg>';
      document.body.appendChild(node).showPopover();
      return node;
    },
    [x + 0.7 * width, y + 0.6 * height],
  );
  await hold(delay);
  await pointer.evaluate((node) => node.remove());
  await target.click();
}

/** Encodes the frames. A pixel that equals that of the frame before is transparent, which keeps the file small. */
function gif() {
  const { GIFEncoder, applyPalette, quantize } = gifenc;
  const all = new Uint8Array(Buffer.concat(frames.map(({ pixels }) => pixels)));
  const palette = quantize(all, 127);
  const [encoder, transparentIndex] = [GIFEncoder(), palette.length];

  let before;
  for (const { pixels, delay } of frames) {
    const colours = applyPalette(new Uint8Array(pixels), palette);
    const changes = colours.map((colour, at) => (colour === before?.[at] ? transparentIndex : colour));
    const options = before ? { transparent: true, transparentIndex } : { palette: [...palette, [0, 0, 0]] };
    encoder.writeFrame(changes, SIZE.width, SIZE.height, { ...options, delay, dispose: 1 });
    before = colours;
  }
  encoder.finish();
  return encoder.bytes();
}

// Raft loses its vote restriction, and then a committed entry.
await page.setViewportSize(SIZE);
await open("#chapter=raft&scene=1");
await hold(2000);
await press(page.getByRole("button", { name: /^5.2 vote/ }), 1200);
await press(page.getByRole("button", { name: /^Instead: votes without comparing/ }), 2200);
await press(page.getByRole("button", { name: "Break it" }), 2000);
await until(".status", /^violated/);
await page.mouse.move(0, 0);
const slider = page.getByRole("slider", { name: "time" });
const last = Number(await slider.getAttribute("max"));
for (let position = 0; position <= last; position += 1) {
  await slider.fill(`${position}`);
  await hold(position < last ? 1000 : 5000);
}
writeFileSync(pathOf("lab.gif"), gif());

// A threshold of Phase King is too low.
await page.setViewportSize({ width: 1366, height: 768 });
await open("#chapter=phase-king&scene=7");
await page.getByLabel("it breaks").click();
await page.getByRole("button", { name: "Break it" }).click();
await until(".status", /^violated/);
await page.screenshot({ path: pathOf("lesson.png") });

await browser.close();
