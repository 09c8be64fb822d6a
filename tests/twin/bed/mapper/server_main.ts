/**
 * Plays the device mapper for all hosts of a bed. Like a kernel, it is out of their processes' reach.
 * It listens in the folder that its argument names, and ends with its input.
 *
 * A request is a list of fields that NUL characters part: the program, the host, the caller's mount
 * namespace, the input, and the arguments. The answer has the exit code, the output and the errors.
 *
 * @module
 */
import { KernelError } from "./blocks.ts";
import { Caller } from "./caller.ts";
import { type Call, runDmsetup } from "./dmsetup.ts";
import { BlockFiles } from "./fuse.ts";
import { Kernel } from "./kernel.ts";
import { runThinCheck, runThinDump, runThinRestore } from "./thin_tools.ts";

const TOOLS: Readonly<Record<string, (call: Call) => string | Promise<string>>> = {
  dmsetup: runDmsetup,
  thin_check: runThinCheck,
  thin_dump: runThinDump,
  thin_restore: runThinRestore,
};
/** The moments before and after such a call are steps, at which a host can be halted. */
const CHANGE = /\b(create|reload|suspend|resume|remove|wipe_table|create_\w+|delete)\b/;
/** A full pool fails its waiting requests after a while. */
const RETRY_MS = 1000;
const NEVER = new Promise<never>(() => {});

const [folder = ""] = Deno.args;
const files = await BlockFiles.mount(`${folder}/files`);
const kernels = new Map<string, Kernel>();

async function perform(fields: readonly string[]): Promise<string> {
  const [program = "", host = "", namespace = "", input = "", ...words] = fields;
  const kernel = kernels.get(host) ?? new Kernel(files);
  kernels.set(host, kernel);

  switch (program) {
    case "cut-power":
      kernels.delete(host);
      kernel.cutPower();
      return "";
    case "halt":
      return await kernel.haltAfter(Number(input));
    case "do-not-halt":
      kernel.cancelHalt();
      return "";
  }

  if (words.includes("--version")) return "the stand-in";

  const step = words.filter((word) => !word.startsWith("--")).join(" ").split(",")[0] ?? "";
  if (CHANGE.test(step) && !kernel.mayTake(`before ${program} ${step}`)) await NEVER;
  try {
    const call = { kernel, caller: new Caller(host, namespace), words, input };
    return await TOOLS[program]?.(call) ?? "";
  } finally {
    kernel.closeUnused();
    if (CHANGE.test(step) && !kernel.mayTake(`after ${program} ${step}`)) await NEVER;
  }
}

/** Reading through a stream would close the connection at its end. */
async function readToEnd(connection: Deno.Conn): Promise<string> {
  const buffer = new Uint8Array(4096);
  const pieces = [];
  for (let count; (count = await connection.read(buffer)) !== null;) {
    pieces.push(buffer.slice(0, count));
  }
  return await new Blob(pieces).text();
}

async function answer(connection: Deno.Conn): Promise<void> {
  const request = await readToEnd(connection);
  const reply = await perform(request.split("\0")).then(
    (output) => `0\0${output === "" ? "" : `${output}\n`}\0`,
    (error) => `1\0\0${error instanceof KernelError ? "ioctl failed: " : ""}${error.message}\n`,
  );
  files.retry();
  // The caller may have been killed meanwhile.
  await new Blob([reply]).stream().pipeTo(connection.writable).catch(() => {});
}

setInterval(() => files.retry(), RETRY_MS);
void new Response(Deno.stdin.readable).text().finally(() => Deno.exit());
const listener = Deno.listen({ transport: "unix", path: `${folder}/socket` });
console.log("ready");
for await (const connection of listener) answer(connection).catch(console.error);
