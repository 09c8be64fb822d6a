/** Runs the client in a process of its own, so that nothing else delays its requests. @module */
import { pause } from "../../../../mod/host/linux/process/process_tracker.ts";
import type { Answer } from "../answers.ts";
import type { Order } from "./client_main.ts";

const MAIN = new URL("./client_main.ts", import.meta.url).pathname;
const LOOK_MS = 50;

export class Client implements AsyncDisposable {
  readonly answers: Answer[] = [];
  readonly #command: Deno.Command;
  #child: Deno.ChildProcess | null = null;
  #reading: Promise<void> | null = null;

  /** `prefix` runs a program in the client's network. */
  constructor(prefix: readonly string[], order: Order) {
    const deno = [Deno.execPath(), "run", "-A", "--no-config", "--no-check"];
    const args = [...prefix, ...deno, MAIN, JSON.stringify(order)];
    this.#command = new Deno.Command("env", { args, stdin: "piped", stdout: "piped" });
  }

  start(): void {
    this.#child = this.#command.spawn();
    this.#reading = this.#read(this.#child);
  }

  /** Waits for an answer that satisfies `isWanted`, and returns it. */
  async next(
    what: string,
    limitMs: number,
    isWanted: (answer: Answer) => boolean,
  ): Promise<Answer> {
    const end = Date.now() + limitMs;
    for (let seen = 0; Date.now() < end; await pause(LOOK_MS)) {
      const found = this.answers.slice(seen).find(isWanted);
      if (found !== undefined) return found;
      seen = this.answers.length;
    }
    throw new Error(`${what}: not within ${limitMs / 1000} s`);
  }

  async stop(): Promise<void> {
    await this.#child?.stdin.close().catch(() => {});
    await Promise.all([this.#child?.status, this.#reading]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #read({ stdout }: Deno.ChildProcess): Promise<void> {
    let rest = "";
    for await (const text of stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) this.answers.push(JSON.parse(line));
    }
  }
}
