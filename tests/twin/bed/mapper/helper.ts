/** A child process that answers in lines, and cleans up when its input ends, as at this one's death. @module */

export class Helper {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #lines: ReadableStreamDefaultReader<string>;

  constructor(program: string, ...args: string[]) {
    this.#child = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#lines = this.#child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  }

  /** Returns "" once the process has ended. It writes each short line at once. */
  async readLine(): Promise<string> {
    return (await this.#lines.read()).value?.trim() ?? "";
  }

  async ask(order: string): Promise<string> {
    await this.#input.write(new TextEncoder().encode(`${order}\n`));
    return await this.readLine();
  }

  async close(): Promise<void> {
    await this.#input.close().catch(() => {});
    await this.#child.status;
    await this.#lines.cancel();
  }
}
