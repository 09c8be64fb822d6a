/** Protects the lease from busy neighbours and from paging; see `mod/host/DESIGN.md`. @module */
import type { Millis } from "../../base/time.ts";
import type { ProfileName } from "../../base/timing.ts";
import { goFirst, raiseHelpers } from "../../host/ffi/priority.ts";
import { withoutLease } from "../../host/linux/fs/lease_thread.ts";
import { makeUntrackedGroup } from "../../host/linux/process/cgroup.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { CodeLock, pagingNow, PagingWatch } from "../../host/linux/system/paging.ts";
import { every } from "../../host/linux/system/periodic.ts";
import { waitedForProcessor } from "./thread_watch.ts";

const LOOK_MS: Millis = 2000;
/** The host is busy if the node's thread has waited this long for a processor between two looks. */
const WAITED_MS: Millis = 20;

/** Create it before other threads start. */
export class LoadProtection {
  readonly #code: CodeLock;
  readonly #paging = new PagingWatch();
  #waitedMs: Millis = 0;
  #isPressed = false;

  constructor() {
    goFirst();
    this.#code = new CodeLock();
    // Only a unit has weights that the daemon's children could inherit.
    if (Deno.env.has("NOTIFY_SOCKET")) makeUntrackedGroup();
  }

  /**
   * True if the lease is short and the host is busy. Work that can wait must wait then: shrinking
   * the heap blocks the node's thread for over 100 ms, which such a host stretches tenfold.
   */
  get isPressed(): boolean {
    return this.#isPressed;
  }

  /**
   * Keeps the protection up until the returned function is called. `profile` is null while the node
   * is not running.
   */
  begin(run: string, profile: () => ProfileName | null): () => void {
    notePid(run);
    this.#paging.look(pagingNow());
    return every(LOOK_MS, () => {
      raiseHelpers();
      this.#code.set(this.#paging.look(pagingNow()));
      const isShort = (profile() ?? "standard") !== "standard";
      this.#isPressed = isShort && this.#hasWaited();
    });
  }

  #hasWaited(): boolean {
    const before = this.#waitedMs;
    this.#waitedMs = waitedForProcessor() ?? 0;
    return this.#waitedMs - before >= WAITED_MS;
  }
}

function notePid(run: string): void {
  try {
    const { daemonPid } = runPaths(run);
    withoutLease(() => Deno.writeTextFileSync(daemonPid, `${Deno.pid}\n`, { mode: 0o600 }));
  } catch {
    // The run directory is full. Only a finding of `pentad check` depends on the file.
  }
}
