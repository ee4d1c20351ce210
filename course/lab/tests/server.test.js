// The server of `quorate lab`: whom it answers, and what becomes of its workers. The tests read /proc.
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { serve } from "../native.js";
import { change, choose, click, errors, folder, guard, open, page, text, until } from "./browser.js";

guard();

const ENDLESS = "#sweep+raft+--runs+1000000000+--threads+1";

/** Returns the state of a process and the id of its parent, or nothing if it has gone. */
function statusOf(pid) {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1).split(" ", 2);
  } catch {
    return [];
  }
}

const workersOf = (server) => readdirSync("/proc").filter((pid) => statusOf(pid)[1] === `${server.pid}`);

async function eventually(what, condition) {
  for (const deadline = Date.now() + 30_000; !condition(); await sleep(20)) assert.ok(Date.now() < deadline, what);
}

/** Opens a search that does not end, and waits for its progress. */
async function search(url) {
  await page.goto(url + ENDLESS);
  await until(".status", /simulating: [1-9]/);
}

/** Sends a request with any headers, which `fetch` does not allow. */
async function send(url, headers = {}, body = undefined, method = body ? "POST" : "GET") {
  const [response] = await once(request(url, { method, headers }).end(body), "response");
  assert.ok(!Object.keys(response.headers).some((name) => name.startsWith("access-control")));
  return { status: response.statusCode, body: await textOf(response) };
}

test("only the server's own page is answered", async () => {
  const [{ url }, other] = [await serve(), await serve()];
  const { origin, port } = new URL(url);
  const call = JSON.stringify({ read: ["om"] });
  assert.match((await send(url)).body, /^<!doctype html>/);
  assert.match((await send(url, { origin }, call)).body, /"link":\["run","om"\]/);
  const local = { host: `localhost:${port}`, origin: `http://localhost:${port}` };
  assert.equal((await send(url, local, call)).status, 200);
  for (const [address, headers] of [
    [`${origin}/`, { origin }],
    [origin + new URL(other.url).pathname, { origin }],
    [url.slice(0, -2), { origin }],
    [`${url}index.html`, { origin }],
    [url, { origin: "http://example.org" }],
    [url, { origin: new URL(other.url).origin }],
    [url, { origin: origin.replace("http", "https") }],
    [url, { origin: "null" }],
    [url, { host: `example.org:${port}` }],
    [url, { host: `example.org:${port}`, origin: `http://example.org:${port}` }],
  ]) {
    for (const body of [undefined, call]) {
      const refusal = { status: 403, body: "open the address that `quorate lab` has printed\n" };
      assert.deepEqual(await send(address, headers, body), refusal, JSON.stringify([address, headers]));
    }
  }
  assert.equal((await send(url, {}, call)).status, 403);
  assert.equal((await send(url, { origin }, undefined, "OPTIONS")).status, 405);
  assert.equal((await send(url, { origin, "transfer-encoding": "chunked" }, call)).status, 411);
  assert.equal((await send(url, { origin }, call.padEnd(1 << 20))).status, 200);
  assert.equal((await send(url, { origin }, call.padEnd((1 << 20) + 1))).status, 413);
});

test("a link to a changed run is short, has no secret, and opens in another lab", async () => {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await open("#chapter=paxos&scene=1");
  await change("p1", "crashes");
  await page.waitForURL(/answer=--crash/);
  await click("This run…");
  await choose("Copy its link");
  await until(".status", "The link is copied");
  const link = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(link, /^http:\/\/127\.0\.0\.1:7867\/#chapter=paxos&scene=1&answer=--crash\+p1@\w+$/);

  // Only one lab of this machine can have the usual port.
  const { url } = await serve(link);
  const { origin, hash } = new URL(url);
  assert.equal(hash, new URL(link).hash);
  await page.goto(`${origin}/${hash}`);
  assert.match(await text("body"), /^First open the address/);
  for (const address of [url, `${origin}/${hash}`, `${origin}/${"0".repeat(32)}/${hash}`]) {
    await page.goto("about:blank");
    await page.goto(address, { waitUntil: "commit" });
    await until(".view", "p1crashed");
  }
  assert.deepEqual(
    errors.splice(0).filter((error) => !error.includes("403")),
    [],
  );
});

test("the answer to a link does not give the secret away", async () => {
  const { origin, pathname } = new URL((await serve()).url);
  const { status, body } = await send(`${origin}/`, { accept: "text/html" });
  assert.equal(status, 403);
  assert.ok(!body.includes(pathname.slice(1, -1)));
});

test("a link cannot name a file", async () => {
  const file = join(folder, "results.json");
  await open(`#sweep+om+--runs+1+--results+${file}`);
  assert.match(await text(".status.bad"), /only the command line can name files/);
  assert.ok(!existsSync(file));
});

test("a search ends when it is stopped, and when its page is left", async () => {
  const { url, server } = await serve();
  for (const abandon of [() => page.goto(`${url}#examples`), () => page.goto("about:blank"), () => click("Stop")]) {
    await search(url);
    await eventually("one worker searches, and one waits", () => workersOf(server).length === 2);
    await abandon();
    await eventually("only the waiting worker is left", () => workersOf(server).length === 1);
  }
});

test("the page tells of a worker that has crashed, and the server goes on", async () => {
  const { url, server } = await serve();
  await search(url);
  // The worker that waits has only one thread.
  const searching = workersOf(server).find((pid) => readdirSync(`/proc/${pid}/task`).length > 1);
  process.kill(Number(searching), "SIGKILL");
  await until(".status.bad", /the program has failed.*SIGKILL/);
  await open("#check+om+-n+4", url);
  assert.match(await text(".status"), /^proved/);
});

test("the page tells that its server has gone, and no worker is left", async () => {
  const { url, server } = await serve();
  await search(url);
  const workers = workersOf(server);
  assert.ok(workers.length >= 2);
  server.kill("SIGKILL");
  await until(".status.bad", /No answer: the lab's server has gone/);
  await eventually("the workers end", () => workers.every((pid) => [undefined, "Z"].includes(statusOf(pid)[0])));
  await open("#run+om", url);
  assert.match(await text(".status.bad"), /cannot be shown: the lab's server has gone/);
  assert.deepEqual(
    errors.splice(0).filter((error) => !error.includes("net::ERR_CONNECTION")),
    [],
  );
});
