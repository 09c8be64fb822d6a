/**
 * Tells a hung server from a host that is short of memory. There, a new connection can take longer
 * than a check waits, while the server still serves its clients. A restart would cut them off, and
 * free no memory that another program has taken.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS } from "../../ha/mod.ts";
import { pagingNow, PagingWatch } from "../../host/linux/system/paging.ts";

/** After this long, a server is better off on the other host, whatever keeps it silent. */
export const PAGING_GRACE_MS: Millis = 300_000;

export class SilenceJudge {
  readonly #readPaging: typeof pagingNow;
  #silentSince: Millis | null = null;

  constructor(readPaging = pagingNow) {
    this.#readPaging = readPaging;
  }

  /** Returns the answer of `check`, but reports an excusable silence as a check that did not work. */
  async judge(check: () => Promise<number>): Promise<number> {
    const { silent, failed } = DATABASE_ANSWERS;
    const watch = new PagingWatch();
    watch.look(this.#readPaging());

    const answer = await check();
    if (answer !== silent) {
      this.#silentSince = null;
      return answer;
    }

    const paging = this.#readPaging();
    this.#silentSince ??= paging.at;
    return watch.look(paging) && paging.at - this.#silentSince < PAGING_GRACE_MS ? failed : silent;
  }
}
