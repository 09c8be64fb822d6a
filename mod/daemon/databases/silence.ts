/**
 * Tells a hung server from a host that is short of memory or of processor time. There, a new
 * connection can take longer than a check waits, while the server still serves its clients. A restart
 * would cut them off, and free nothing that another program has taken.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS } from "../../ha/mod.ts";
import { pagingNow, PagingWatch, readStalledMs } from "../../host/linux/system/paging.ts";

/** After this long, a server is better off on the other host, whatever keeps it silent. */
export const OVERLOAD_GRACE_MS: Millis = 300_000;
/**
 * Processor time is short if some process has waited for it for this share of a check. The kernel
 * averages over the processors, so a host that starves its server may report as little as 0.7.
 */
const WAITING_SHARE = 0.5;

export class SilenceJudge {
  readonly #readPaging: typeof pagingNow;
  readonly #readWaitMs: () => Millis;
  #silentSince: Millis | null = null;

  constructor(readPaging = pagingNow, readWaitMs = () => readStalledMs("cpu")) {
    this.#readPaging = readPaging;
    this.#readWaitMs = readWaitMs;
  }

  /**
   * Returns the answer of `check`, but reports an excusable silence as a check that did not work.
   * `couldRun` says afterwards whether the server was able to use a processor. If it was not, a
   * busy host is no excuse.
   */
  async judge(check: () => Promise<number>, couldRun: () => boolean): Promise<number> {
    const { silent, failed } = DATABASE_ANSWERS;
    const before = this.#readPaging();
    const waitedBeforeMs = this.#readWaitMs();
    const watch = new PagingWatch();
    watch.look(before);

    const answer = await check();
    if (answer !== silent) {
      this.#silentSince = null;
      return answer;
    }

    const after = this.#readPaging();
    const isBusy = this.#readWaitMs() - waitedBeforeMs > WAITING_SHARE * (after.at - before.at);
    const isExcused = watch.look(after) || (isBusy && couldRun());
    this.#silentSince ??= after.at;
    return isExcused && after.at - this.#silentSince < OVERLOAD_GRACE_MS ? failed : silent;
  }
}
