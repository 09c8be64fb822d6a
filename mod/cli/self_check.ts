/**
 * `pentad self-check`, which the build runs: loads every part that this program otherwise loads only
 * when it needs it. It needs no root, and changes nothing.
 *
 * @module
 */
import { assert } from "../base/assert.ts";
import { PROBE } from "../base/build/probe.ts";
import { WORKERS } from "../base/build/workers.ts";
import { messageOf } from "../base/problem/message_of.ts";
import { EXIT } from "../base/problem/problem.ts";
import { startWorker } from "../host/ffi/priority.ts";
import { outputOf } from "../host/linux/system/command.ts";
import type { Cli } from "./cli.ts";
import { HELPERS } from "./helpers.ts";

type Check = (cli: Cli) => unknown;

/** The assets, and the packages that no thread or helper loads at its start. */
const PARTS: Readonly<Record<string, Check>> = {
  "console page": async () => {
    const { consoleAssets } = await import("../console/assets.ts");
    for (const [path, { bytes }] of await consoleAssets()) {
      assert(bytes.length > 0, `${path} is empty`);
    }
  },
  commands: async (cli) => (await import("./program.ts")).buildProgram(cli),
  explanations: () => import("../explain/codes/mod.ts"),
  "XML parser": async () => (await import("./import/pacemaker/xml.ts")).parseCib("", "<cib/>"),
  "YAML parser": () => import("./cluster_file/read_yaml.ts"),
  "mail client": async () => {
    const { createTransport } = await import("nodemailer");
    const message = { to: "root@localhost", text: "never sent" };
    await createTransport({ jsonTransport: true }).sendMail(message);
  },
  "V8 flags": ({ wiring }) =>
    assert(wiring.file === null || "gc" in globalThis, "they are not set"),
};

/** Prints the sound parts on standard output, and each fault on standard error. */
export async function runSelfCheck(cli: Cli): Promise<number> {
  const checks = Object.entries(PARTS);
  for (const [name, module] of Object.entries(WORKERS)) {
    checks.push([`${name} worker`, () => probeWorker(module)]);
  }
  for (const name of Object.keys(HELPERS)) {
    checks.push([`${name} process`, () => probeHelper([...cli.wiring.command, name])]);
  }
  for (const [name, check] of checks) {
    try {
      await check(cli);
      cli.io.out(`${name}\n`);
    } catch (error) {
      cli.io.err(`${name}: ${messageOf(error)}\n`);
      cli.exit = EXIT.failed;
    }
  }
  return cli.exit;
}

function probeWorker(module: URL): Promise<unknown> {
  const worker = startWorker(module, PROBE);
  return new Promise((resolve, reject) => {
    worker.onmessage = resolve;
    worker.onerror = (event) => {
      event.preventDefault();
      reject(new Error(event.message));
    };
  }).finally(() => worker.terminate());
}

async function probeHelper(command: readonly string[]): Promise<void> {
  const { code, out, err } = await outputOf([...command, PROBE]);
  if (code !== 0 || out !== PROBE) throw new Error(err.trim() || `it exited with ${code}`);
}
