/** Asks dpkg about this host's packages, and again only after they have changed. @module */
import { statPath } from "../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../host/linux/system/command.ts";

const STATUS_FILE = "/var/lib/dpkg/status";
const BOUNDS = { limitMs: 60_000, bytesMax: 64 * 1024, env: { LC_ALL: "C" } } as const;

export class Packages {
  #changedAt = 0;
  readonly #answers = new Map<string, string>();

  /** Returns the package that a file belongs to; null if there is none. */
  async findOwner(path: string): Promise<string | null> {
    return /^([a-z0-9.+-]+)[:,]/m.exec(await this.#query("--search", "--", path))?.[1] ?? null;
  }

  /** Returns null if the package is not installed. */
  async readVersion(name: string): Promise<string | null> {
    const format = "--showformat=${db:Status-Status} ${Version}\\n";
    const [state, version] = (await this.#query("--show", format, "--", name)).split(/\s/);
    return state === "config-files" ? null : version || null;
  }

  async #query(...words: readonly string[]): Promise<string> {
    const changedAt = (await statPath(STATUS_FILE))?.mtime?.getTime();
    if (changedAt === undefined) return "";
    if (changedAt !== this.#changedAt) this.#answers.clear();
    this.#changedAt = changedAt;
    const key = words.join(" ");
    const answer = this.#answers.get(key) ?? (await resultOf(["dpkg-query", ...words], BOUNDS)).out;
    this.#answers.set(key, answer);
    return answer;
  }
}
