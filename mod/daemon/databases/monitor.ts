/**
 * Tells the resource's driver whether this host's server is still the writer. It needs neither a
 * login nor the keeper, which may be busy for minutes.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS } from "../../ha/mod.ts";
import { canRun } from "../../host/linux/process/proc.ts";
import { serverProcess } from "../control/server_restarts.ts";
import type { LocalDatabase } from "./parts.ts";
import type { Instance } from "./server.ts";
import { SilenceJudge } from "./silence.ts";

/** A server that has answered the keeper this recently is not asked again. */
const FRESH_MS: Millis = 5000;

export class ServerMonitor {
  readonly #silence = new SilenceJudge();
  #last: { readonly instance: Instance; readonly at: number } | null = null;

  /** What the keeper last saw; null before its first look. */
  get instance(): Instance | null {
    return this.#last?.instance ?? null;
  }

  /** Looks at the server for the keeper, and remembers the result. */
  async look({ server }: LocalDatabase): Promise<Instance> {
    const instance = await server.look();
    this.#last = { instance, at: performance.now() };
    return instance;
  }

  /** Returns the driver's answer within `limitMs`. */
  check(local: LocalDatabase, limitMs: Millis): Promise<number> {
    const { failed, silent } = DATABASE_ANSWERS;
    const seen = { couldRun: false };
    return this.#silence.judge(() => {
      const { promise, resolve } = Promise.withResolvers<number>();
      const timer = setTimeout(() => resolve(silent), limitMs);
      this.#ask(local, seen).then(resolve, () => resolve(failed));
      return promise.finally(() => clearTimeout(timer));
    }, () => seen.couldRun);
  }

  /** A server that refuses pentad's login is alive. `seen` is filled even if no answer follows. */
  async #ask({ server, agent }: LocalDatabase, seen: { couldRun: boolean }): Promise<number> {
    const { yes, no, silent } = DATABASE_ANSWERS;
    const found = await serverProcess(agent);
    if (found === null) return no;
    const last = this.#last;
    if (last !== null && last.instance.role !== "writer") return no;
    if (last !== null && performance.now() - last.at < FRESH_MS) return yes;

    seen.couldRun = await canRun(Number(found.pid));
    return await server.answers?.() ?? true ? yes : silent;
  }
}
