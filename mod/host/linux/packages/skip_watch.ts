/**
 * The search for skipped updates reads every packaged file of a service, which is too much for each
 * inspection. Its result changes only with the packages, the service's run or a repair.
 *
 * @module
 */
import { DPKG_AT_WORK } from "../../../base/requirements/places.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { reportSkippedUpdate, type SkippedUpdate } from "../../../base/updates/service_packages.ts";
import { DPKG_STATUS } from "../footprint/packages.ts";
import { pathExists, statPath } from "../fs/off_thread.ts";
import { within } from "../../waiting.ts";

/** An administrator may also mend a file by hand. */
const RECHECK_MS = 60_000;
/** A longer search goes on in the background, and a later inspection gets its result. */
const ANSWER_MS = 5000;

export class SkipWatch {
  #stamp = "";
  #isSearching = false;
  #dueAt = Infinity;
  #findings: readonly Requirement[] = [];

  /** Returns the warnings. It searches again once `state` or this host's packages have changed. */
  async report(
    state: string,
    search: () => Promise<readonly SkippedUpdate[]>,
  ): Promise<readonly Requirement[]> {
    const stamp = `${state} ${(await statPath(DPKG_STATUS))?.mtime?.getTime()}`;
    const isDue = stamp !== this.#stamp || performance.now() > this.#dueAt;
    if (!isDue || this.#isSearching || await pathExists(DPKG_AT_WORK)) return this.#findings;

    this.#stamp = stamp;
    await within(ANSWER_MS, this.#search(search));
    return this.#findings;
  }

  async #search(search: () => Promise<readonly SkippedUpdate[]>): Promise<void> {
    this.#isSearching = true;
    // A failed search must not cast doubt on a service's protection. The next update reports it.
    const found = await search().catch(() => null);
    this.#findings = found?.map(reportSkippedUpdate) ?? this.#findings;
    this.#dueAt = found?.length === 0 ? Infinity : performance.now() + RECHECK_MS;
    this.#isSearching = false;
  }
}
