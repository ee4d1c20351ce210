// The gallery dialog: lists the exercises, errata and scenarios by title.
import { $, button, element } from "./dom.js";
import { given } from "./program.js";

// `learn` opens an exercise by name, `tell` opens an erratum, and `show` runs a scenario.
export function openGallery(learn, tell, show) {
  const item = (title, open, about) => {
    const act = () => { $("gallery").close(); open(); };
    const node = button(title, act, { class: "link" });
    return element("li", {}, node, element("span", { class: "quiet" }, about));
  };
  $("exercises").replaceChildren(...given.exercises.map(({ name, title }) =>
    item(title, () => learn(name), "")));
  $("errata").replaceChildren(...given.errata.map((one) =>
    item(one.title, () => tell(one), ` (${one.year}: ${one.breaks.join(", ")})`)));
  $("scenarios").replaceChildren(...given.scenarios.map((one) =>
    item(one.title, () => show(one.name), ` (${one.protocol}: ${one.expect})`)));
  $("gallery").showModal();
}
