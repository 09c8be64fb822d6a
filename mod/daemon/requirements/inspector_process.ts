/** Starts the inspector when it is needed, and passes calls to it one at a time. @module */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import type { InspectorCalls } from "../../base/requirements/inspector_calls.ts";
import { readLines } from "../../base/text/lines.ts";
import type { Millis } from "../../base/time.ts";
import { findSelfCommand } from "../../host/linux/data/worker_command.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { commandOf } from "../../host/linux/system/command.ts";

const ANSWER_MS: Millis = 120_000;
const ANSWER_CHARACTERS_MAX = 8 * 1024 ** 2;

interface Child {
  readonly process: Deno.ChildProcess;
  readonly input: WritableStreamDefaultWriter<Uint8Array>;
  readonly answers: AsyncGenerator<string>;
}

export class InspectorProcess {
  readonly #findKey: () => Uint8Array;
  #child: Child | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** `findKey` returns the key for digests, which all nodes share. */
  constructor(findKey: () => Uint8Array) {
    this.#findKey = findKey;
  }

  /** Null while there is none. A new process observes nothing yet. */
  get pid(): number | null {
    return this.#child?.process.pid ?? null;
  }

  call<Name extends keyof InspectorCalls>(
    name: Name,
    ...args: Parameters<InspectorCalls[Name]>
  ): Promise<ReturnType<InspectorCalls[Name]>> {
    const answer = this.#queue.then(async () => {
      const line = JSON.stringify({ name, args, key: toHex(this.#findKey()) });
      const { result, error } = JSON.parse(await this.#exchange(line));
      if (error !== undefined) throw new Error(error);
      return result;
    });
    this.#queue = answer.catch(() => {});
    return answer;
  }

  /** Ends the process once it has answered. The next call starts another. */
  release(): void {
    this.#queue = this.#queue.then(() => this.#kill());
  }

  close(): void {
    this.#isClosed = true;
    this.#kill();
  }

  async #exchange(line: string): Promise<string> {
    if (this.#isClosed) throw new Error("The node has stopped");
    const { input, answers } = this.#child ??= this.#start();
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(() => late.reject(new Error("The inspector hangs")), ANSWER_MS);
    try {
      const answer = input.write(encodeText(`${line}\n`)).then(() => answers.next());
      const { done, value } = await Promise.race([answer, late.promise]);
      if (done) throw new Error("The inspector has exited");
      return value;
    } catch (error) {
      this.#kill();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  #start(): Child {
    const command = [
      "sh",
      "-c",
      `${AS_ORDINARY}; exec "$@"`,
      "sh",
      ...findSelfCommand(),
      "inspector",
    ];
    const process = commandOf(command, { cwd: "/", stdin: "piped", stdout: "piped" }).spawn();
    process.status.then(() => this.#child?.process === process && this.#kill());
    const answers = readLines(process.stdout, ANSWER_CHARACTERS_MAX);
    return { process, input: process.stdin.getWriter(), answers };
  }

  #kill(): void {
    const child = this.#child;
    this.#child = null;
    if (child === null) return;
    void Promise.allSettled([
      Promise.try(() => child.process.kill("SIGKILL")),
      child.input.abort(),
      child.answers.return(null),
    ]);
  }
}
