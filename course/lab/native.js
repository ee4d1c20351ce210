// The native program: the one that QUORATE names, or else the build of the tests.
import { execFileSync, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

export const program = process.env.QUORATE ?? fileURLToPath(new URL("../../target/debug/quorate", import.meta.url));

export const quorate = (words, input) => execFileSync(program, words, { input, encoding: "utf8", maxBuffer: 1 << 28 });

export const json = (...words) => JSON.parse(quorate([...words, "--format", "json"]));

/** Starts `quorate lab` with these words until this process ends. Returns its process, and the page's address. */
export async function serve(...words) {
  const server = spawn(program, ["lab", ...words], { stdio: ["ignore", "pipe", "inherit"] });
  process.on("exit", () => server.kill());
  for await (const line of createInterface(server.stdout)) {
    for (const handle of [server, server.stdout]) handle.unref();
    return { server, url: /http:\S+/.exec(line)[0] };
  }
  throw new Error("the server has not started");
}

/** Returns the reply to a call of the page, which may be an error. */
export const replyTo = (request) =>
  JSON.parse(quorate(["lab", "--call"], JSON.stringify(request)).trim().split("\n").at(-1)).reply;

/** Makes a call of the page that must succeed. */
export function call(request) {
  const reply = replyTo(request);
  if (reply.error) throw new Error(`${JSON.stringify(request)}: ${reply.error}`);
  return reply;
}

export const { chapters } = json("course");

export const runsOf = ({ run, beside }) => [run, beside].filter(Boolean).map((ask) => call({ ask }).run);
