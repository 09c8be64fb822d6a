/** A throwaway Redis server, in a temporary directory. @module */
import { findFreePort, runProgram } from "./programs.ts";

const READY_WAIT_MS = 60_000;
const WRITES_PER_CLIENT = 500;

export class RedisServer implements AsyncDisposable {
  readonly port = findFreePort();
  readonly #directory = Deno.makeTempDirSync({ prefix: "pentad-bench-" });
  readonly #process: Deno.ChildProcess;

  constructor(options: readonly string[]) {
    const args = ["--bind", "127.0.0.1", "--port", `${this.port}`, ...options];
    const command = new Deno.Command("redis-server", {
      args,
      cwd: this.#directory,
      stdout: "null",
    });
    this.#process = command.spawn();
  }

  /** Returns when the server's `INFO` contains this line. */
  async waitFor(line: string): Promise<void> {
    const deadline = performance.now() + READY_WAIT_MS;
    const args = ["-p", `${this.port}`, "info"];
    while (!(await runProgram("redis-cli", { args }).catch(() => "")).includes(line)) {
      if (performance.now() > deadline) throw new Error(`Redis never reported "${line}"`);
    }
  }

  /** Returns how many `SET` commands the server confirms in a second. */
  async measureRate(clients: number): Promise<number> {
    const load = ["-t", "set", "-c", `${clients}`, "-n", `${clients * WRITES_PER_CLIENT}`];
    const args = ["-p", `${this.port}`, "--csv", ...load];
    const report = await runProgram("redis-benchmark", { args });
    const rate = /^"SET","([\d.]+)"/m.exec(report)?.[1];
    if (rate === undefined) throw new Error(`redis-benchmark reported no rate: ${report}`);
    return Number(rate);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
    await Deno.remove(this.#directory, { recursive: true });
  }
}
