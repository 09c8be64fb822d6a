/** A host with real systemd on which the data worker and the inspector run, but no daemon. @module */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import type {
  InspectorCalls,
  InspectorQuestion,
  Outline,
} from "../../../mod/base/requirements/inspector_calls.ts";
import { readLines } from "../../../mod/base/text/lines.ts";
import type { Stepping } from "../../../mod/operations/operation.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { SystemdHost } from "../../support/systemd_host.ts";
import { asScript } from "./as_script.ts";

const DENO = "/given/deno run -A --no-check";
const MAINS = {
  "worker.js": `import { runDataWorker } from "./mod/host/linux/data/data_worker.ts";
    Deno.exit(await runDataWorker(Deno.args));`,
  "inspector.js": `import { runInspector } from "./mod/host/linux/footprint/inspector.ts";
    await runInspector();`,
};
/** Shell for the inspector's process ID. */
export const INSPECTOR_PID = "$(cat /run/inspector.pid)";

/** A service of one unit, of which nothing moves. */
export function outlineUnit(name: string): Outline {
  const nothing = {
    partners: [],
    directories: [],
    foreign: {},
    foreignUnits: {},
    needs: [],
    waived: [],
  };
  return { ...nothing, name, units: [`${name}.service`], root: null, address: null };
}

export class InspectedHost implements AsyncDisposable {
  readonly host: SystemdHost;
  readonly #given: string;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #answers: AsyncGenerator<string>;

  private constructor(host: SystemdHost, given: string) {
    this.host = host;
    this.#given = given;
    const script = `echo $$ > /run/inspector.pid; exec ${DENO} /given/inspector.js`;
    // nsenter would stop itself whenever its own child is stopped.
    const command = ["sh", "-c", 'sh -c "$1"; exit', "sh", script];
    this.#child = host.command(command, { stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#answers = readLines(this.#child.stdout, Infinity);
  }

  /** A host sees only its root file system, so it gets copies. */
  static async make(root = "/"): Promise<InspectedHost> {
    const given = await Deno.makeTempDir();
    await must("cp", "-r", `${import.meta.dirname}/../../../mod`, given);
    await Deno.copyFile(Deno.execPath(), `${given}/deno`);
    for (const [name, text] of Object.entries(MAINS)) {
      await Deno.writeTextFile(`${given}/${name}`, text);
    }
    return new InspectedHost(await SystemdHost.make({ given, root }), given);
  }

  sh(script: string, ...args: readonly string[]): Promise<string> {
    return this.host.must("sh", "-euc", script, "sh", ...args);
  }

  async call<Name extends keyof InspectorCalls>(
    name: Name,
    ...args: Parameters<InspectorCalls[Name]>
  ): Promise<ReturnType<InspectorCalls[Name]>> {
    await this.#input.write(encodeText(`${JSON.stringify({ name, args, key: "00" })}\n`));
    const { result, error } = JSON.parse((await this.#answers.next()).value);
    assert.equal(error, undefined);
    return result;
  }

  /** Takes a step of an operation. */
  async take<Result extends object>(step: Stepping<Result>): Promise<Result> {
    if (!(Symbol.iterator in step)) return step;
    let next = step.next();
    while (!next.done) {
      const given = next.value?.args[0] as HostCommand | InspectorQuestion;
      const call = "verb" in given ? asScript(given) : given;
      const worker = `PENTAD_DATA_WORKER=${DENO} /given/worker.js`;
      next = step.next(
        "script" in call
          ? await this.host.run("env", worker, "sh", "-euc", call.script, "sh", ...call.args)
          : await this.call(call.name, ...call.args),
      );
    }
    return next.value;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host.close();
    await Promise.allSettled([
      this.#input.close(),
      Array.fromAsync(this.#answers),
      this.#child.status,
    ]);
    await Deno.remove(this.#given, { recursive: true });
  }
}
