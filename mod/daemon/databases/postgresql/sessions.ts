/**
 * Sends statements to a server through a `psql` that stays connected. A takeover
 * needs a dozen queries, and a new program and connection for each would take most of its time.
 *
 * @module
 */
import { encodeText } from "../../../base/codec/bytes.ts";
import type { Millis } from "../../../base/time.ts";
import { type BoundedResult, commandOf, textOf } from "../../../host/linux/system/command.ts";

const BYTES_MAX = 4 * 1024 ** 2;
/** The line that follows the output of the statements. */
const END = "pentad: end of output";

/** One run of `psql`, which exits at the first error, and when its input ends. */
export class Session {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: ReadableStreamDefaultReader<Uint8Array>;
  readonly #errors: Promise<string>;
  readonly #pausedAt: () => number;

  /** `pausedAt` returns when pentad last held the server frozen. */
  constructor(
    command: readonly string[],
    env: Readonly<Record<string, string>>,
    pausedAt: () => number,
  ) {
    this.#pausedAt = pausedAt;
    this.#child = commandOf(command, {
      env: { ...env, LC_ALL: "C", PGAPPNAME: "pentad" },
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#output = this.#child.stdout.getReader();
    this.#errors = textOf(this.#child.stderr, BYTES_MAX).catch(() => "");
    this.#child.unref();
  }

  /** Throws if the server does not answer in time. The code is 0 unless the session has ended. */
  async run(statements: readonly string[], limitMs: Millis): Promise<BoundedResult> {
    const late = Promise.withResolvers<never>();
    const why = `Its server did not answer within ${limitMs / 1000} s`;
    const expire = () => {
      const leftMs = this.#pausedAt() + limitMs - performance.now();
      if (leftMs > 0) timer = setTimeout(expire, leftMs);
      else late.reject(new Error(why));
    };
    let timer = setTimeout(expire, limitMs);
    const text = `${statements.map((each) => `${each};\n`).join("")}\\echo '${END}'\n`;
    // If psql has exited, its output says why.
    this.#input.write(encodeText(text)).catch(() => {});
    try {
      return await Promise.race([this.#read(), late.promise]);
    } catch (error) {
      this.#kill();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    this.#input.close().catch(() => {});
    this.#output.cancel().catch(() => {});
  }

  async #read(): Promise<BoundedResult> {
    const decoder = new TextDecoder();
    let out = "";
    while (!out.endsWith(`${END}\n`)) {
      if (out.length > BYTES_MAX) throw new Error(`Its server sent more than ${BYTES_MAX} bytes`);
      const { value, done } = await this.#output.read();
      if (done) return await this.#ended(out);
      out += decoder.decode(value, { stream: true });
    }
    return { code: 0, out: out.slice(0, -END.length - 1), err: "" };
  }

  async #ended(out: string): Promise<BoundedResult> {
    const [{ code }, err] = await Promise.all([this.#child.status, this.#errors]);
    this.close();
    return { code: code || 1, out, err };
  }

  #kill(): void {
    this.close();
    try {
      this.#child.kill();
    } catch {
      // It has already exited.
    }
  }
}
