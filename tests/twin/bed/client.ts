/** The application: one long-lived process on the client's host, which talks to every service. @module */
import type { SystemdHost } from "../../support/systemd_host.ts";
import type { Service } from "../services/all.ts";

/** Only so that a request that hangs ends. */
const LIMIT_MS = 90_000;

/** How a connection differs from the application's usual one. */
export interface Login {
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
  readonly tls?: boolean;
  readonly port?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** The header of an HTTP response to return in place of its body. */
  readonly show?: string;
}

export interface Request {
  readonly service: Service;
  readonly address: string;
  readonly login: Login;
  /** SQL, commands of Redis, or `METHOD PATH [BODY]`. */
  readonly statements: readonly string[];
  /** Requests with the same name share a connection, until one of them fails. */
  readonly session?: string | undefined;
  /** The connection sends no keepalive probes, as by most drivers' default. */
  readonly isPassive?: boolean;
  /** The reply comes only when the server has closed the connection. */
  readonly awaitsClose?: boolean;
}

export interface Reply {
  readonly isOk: boolean;
  /** All values, separated by spaces, or the error. */
  readonly text: string;
}

/** The caller must close it. */
export class Client {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  readonly #reading: Promise<void>;
  #count = 0;

  constructor(host: SystemdHost) {
    const words = ["python3", "-c", Deno.readTextFileSync(new URL("client.py", import.meta.url))];
    this.#child = host.command(words, { stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#reading = this.#read();
  }

  send(request: Request, limitMs = LIMIT_MS): Promise<Reply> {
    const id = ++this.#count;
    const { promise, resolve } = Promise.withResolvers<Reply>();
    const timer = setTimeout(() => resolve({ isOk: false, text: "no answer" }), limitMs);
    this.#waiting.set(id, resolve);
    this.#input.write(new TextEncoder().encode(`${JSON.stringify({ id, ...request })}\n`))
      .catch(() => resolve({ isOk: false, text: "the client has exited" }));
    return promise.finally(() => {
      clearTimeout(timer);
      this.#waiting.delete(id);
    });
  }

  async close(): Promise<void> {
    await this.#input.close().catch(() => {});
    await Promise.all([this.#reading, this.#child.status]);
  }

  async #read(): Promise<void> {
    let rest = "";
    for await (const chunk of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const { id, isOk, text } = JSON.parse(line) as Reply & { id: number };
        this.#waiting.get(id)?.({ isOk, text });
      }
    }
    for (const end of this.#waiting.values()) end({ isOk: false, text: "the client has exited" });
  }
}
