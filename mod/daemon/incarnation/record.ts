/**
 * Records in the state directory which resources run here, and that the node is alive. After a
 * crash the restarted node can then report when and why it died and where its resources went. The
 * record is written without waiting for the disk, because nothing depends on it.
 *
 * @module
 */
import type { Recorder } from "../recorder/event_log.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { kernelBoot } from "../../host/linux/process/proc.ts";
import { smallText } from "../../host/linux/fs/files.ts";
import { every } from "../../host/linux/system/periodic.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { wasResetByWatchdog } from "../../host/linux/system/boot_status.ts";
import { kernelPanicSince } from "../../host/linux/system/kernel_panic.ts";
import type { PastEvent } from "../../node/view.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { PowerReading } from "../../host/linux/system/power_counters.ts";
import { type Death, deathOf, type IncarnationNote, readNote } from "./death.ts";
import { UNKNOWN_END, whereabouts } from "./death.ts";
import { powerCause, readPowerNote, writePowerNote } from "./power.ts";
import { inMemory, withoutLease } from "../../host/linux/fs/lease_thread.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";

const NAME = STATE_FILES.incarnation.path;
/**
 * Keeper log lines from more than this long before a node failure do not help to explain it.
 */
const BEFORE_END_MS = 60_000;
const LOOK_MS = 5000;
/**
 * Maximum time that a restarted node waits for its former resources to run again, before it reports
 * where they are.
 */
const FOLLOW_MS = 300_000;

/**
 * Queries the drives and the BMC for this host's power history; null if the host has neither.
 * `since` is the id of the newest known entry in the BMC's event log.
 */
export type PowerReader = (since: number | null) => Promise<PowerReading | null>;

/** What the disk knows about the previous run of the daemon. */
export interface FormerRun {
  readonly note: IncarnationNote;
  readonly lastSeen: number;
  /** The message of a kernel panic since then; null if none is known. */
  readonly panic: string | null;
}

/** Keeps the record of the daemon's current run, and reports how the previous run ended. */
export class IncarnationRecord {
  readonly #state: string;
  readonly #path: string;
  readonly #keeperLog: string;
  readonly #readPower: PowerReader;
  readonly #recorder: Pick<Recorder, "write">;
  #note: IncarnationNote | null = null;
  #death: Death | null = null;
  #stopLooking: (() => void) | null = null;
  /**
   * True while the node still has to report the new location of the resources that it was running
   * when it died.
   */
  #following = false;
  #keeperLines = 0;
  /** True if the previous run ended in a node failure. */
  #hasJustDied = false;
  /**
   * True once the drives and the BMC have been queried for this host's power history.
   */
  #hasAskedPower = false;
  #isTouching = false;

  constructor(
    directories: { readonly state: string; readonly run: string },
    recorder: Recorder,
    readPower: PowerReader,
  ) {
    this.#state = directories.state;
    this.#readPower = readPower;
    this.#path = `${directories.state}/${NAME}`;
    this.#keeperLog = runPaths(directories.run).keeperLog;
    this.#recorder = recorder;
  }

  /** The most recent unclean shutdown of this node; null if none is known. */
  get death(): Death | null {
    return this.#death;
  }

  /** Reads what is known about the previous run. Must be called before the node starts. */
  formerRun(): FormerRun | null {
    return withoutLease(() => {
      const former = readRecord(this.#path);
      return former && { ...former, panic: kernelPanicSince(former.lastSeen) };
    });
  }

  /** Starts the record of a new run of the daemon, and reports how the previous run ended. */
  begin(runtime: NodeRuntime, former: FormerRun | null): void {
    const lines = this.#keeper();
    this.#keeperLines = lines.length;
    const kernel = kernelBoot();
    if (former !== null) {
      const { note, lastSeen, panic } = former;
      const since = Math.max(note.since, lastSeen - BEFORE_END_MS);
      const keeper = lines.filter(({ at }) => at >= since).map(({ text }) => text);
      const traces = { kernel, lastSeen, keeper, wasReset: wasResetByWatchdog(), panic };
      const death = deathOf(former.note, traces);
      this.#death = death ?? former.note.death;
      this.#hasJustDied = death !== null;
      if (death !== null) {
        this.#following = death.ran.length > 0;
        this.#say(`this node died, last seen alive at ${death.at}: ${death.why}`, "node.died");
      }
    }
    const { boot } = runtime;
    const since = Date.now();
    this.#note = {
      form: 1,
      boot,
      kernel,
      since,
      ran: [],
      ended: false,
      why: null,
      death: this.#death,
    };
    this.#write();
    this.#stopLooking = every(LOOK_MS, () => this.#look(runtime));
  }

  /** Marks this run as stopped in an orderly way. */
  end(): void {
    this.#stopLooking?.();
    if (this.#note === null) return;
    this.#note = { ...this.#note, ended: true };
    this.#write();
    this.#note = null;
  }

  /** Records why the daemon cannot continue. */
  fail(why: string): void {
    if (this.#note === null) return;
    this.#note = { ...this.#note, why };
    this.#write();
  }

  #look(runtime: NodeRuntime): void {
    if (this.#note === null) return;
    const { self, node, spec, board } = runtime;
    const { resources } = node.ha.view();
    const ran = resources.filter((each) => each.node === self && each.state === "started")
      .map(({ id }) => id);
    if (ran.join() === this.#note.ran.join()) this.#touch();
    else {
      this.#note = { ...this.#note, ran };
      this.#write();
    }
    this.#followKeeper();
    // Now that the node is up, query the hardware in the background for the cause of the last
    // outage.
    if (!this.#hasAskedPower) this.#askPower().catch(() => {});
    if (!this.#following || this.#death === null || board.view?.quorate !== true) return;
    const late = Date.now() - this.#note.since > FOLLOW_MS;
    const where = new Map(
      resources.filter(({ state }) => state === "started").map((each) => [String(each.id), each]),
    );
    if (!late && this.#death.ran.some((id) => !where.has(id))) return;
    this.#following = false;
    const places = whereabouts(this.#death.ran, nameOf(spec, self), (id) => {
      const place = where.get(id)?.node ?? null;
      return place === null ? null : nameOf(spec, place);
    });
    this.#say(
      `the resources that were running here when this node died are now: ${places}`,
      "node.died",
    );
  }

  /**
   * Queries the hardware for why the last run ended, and saves the hardware readings for comparison
   * at the daemon's next start. This only adds detail, so a failure is harmless.
   */
  async #askPower(): Promise<void> {
    this.#hasAskedPower = true;
    const before = await readPowerNote(this.#state);
    const now = await this.#readPower(before?.board ?? null);
    if (now === null) return;
    await writePowerNote(this.#state, before, now);
    const death = this.#death;
    // Look for a cause only if the previous run ended in a failure that is still unexplained.
    if (death?.why !== UNKNOWN_END || this.#note === null || !this.#hasJustDied) return;
    const why = powerCause(before, now, Date.now() - Date.parse(death.at));
    if (why === null) return;
    this.#death = { ...death, why };
    this.#note = { ...this.#note, death: this.#death };
    this.#write();
    this.#say(`this node died, last seen alive at ${death.at}: ${why}`, "node.power");
  }

  /**
   * Reports the lines that the keeper has added to its log since the last check, including those
   * written while this daemon hung.
   */
  #followKeeper(): void {
    const lines = this.#keeper();
    // If the keeper's log has shrunk, the keeper has rotated it, so all of its lines are new.
    const fresh = lines.length < this.#keeperLines ? lines : lines.slice(this.#keeperLines);
    this.#keeperLines = lines.length;
    // Include the keeper's own timestamps, because the daemon reads these lines only seconds later,
    // or after a restart.
    for (const { at, text } of fresh) {
      this.#say(`the keeper reported at ${new Date(at).toISOString()}: ${text}`, "node.keeper");
    }
  }

  #keeper(): readonly { readonly at: number; readonly text: string }[] {
    try {
      const log = inMemory(this.#keeperLog, smallText);
      return log.split("\n").filter((line) => line !== "").map((line) => {
        const space = line.indexOf(" ");
        return { at: Date.parse(line.slice(0, space)), text: line.slice(space + 1) };
      });
    } catch {
      // There is no log yet, because the keeper has not done anything that it logs.
      return [];
    }
  }

  /**
   * Writes the record of the current run in the background. The disk may be full or read-only, which
   * other parts of the daemon report.
   */
  #write(): void {
    const note = this.#note;
    if (note === null) return;
    offThread(this.#path, async (path) => {
      try {
        await Deno.writeTextFile(`${path}.new`, `${JSON.stringify(note)}\n`, { mode: 0o600 });
        await Deno.rename(`${path}.new`, path);
      } catch {
        // Without its last entry, the record of an orderly stop would later look like a crash.
        if (note.ended) await Deno.remove(path);
      }
    }).catch(() => {});
  }

  #touch(): void {
    if (this.#isTouching) return;
    this.#isTouching = true;
    offThread(this.#path, (path) => Deno.utime(path, new Date(), new Date()))
      .catch(() => this.#write())
      .finally(() => this.#isTouching = false);
  }

  #say(text: string, code: string): void {
    this.#recorder.write({ stream: "node", text, routine: false, code });
  }
}

/** Returns the record of a run; null if the node never ran, or ran a version that kept none. */
function readRecord(path: string): Omit<FormerRun, "panic"> | null {
  try {
    const note = readNote(withoutLease(() => smallText(path)));
    const lastSeen = withoutLease(() => Deno.statSync(path)).mtime?.getTime() ?? 0;
    return note === null ? null : { note, lastSeen };
  } catch {
    return null;
  }
}

/** A running daemon touches the file that records its current run at least this often. */
const ALIVE_MS = 3 * LOOK_MS;

/**
 * Returns an event for the failure of a node that has not restarted yet, and so could not add it to
 * the record in its state directory. Returns null if the node was stopped cleanly or is still
 * running.
 */
export function unreportedEnd(state: string): PastEvent | null {
  const former = readRecord(`${state}/${NAME}`);
  if (former === null) return null;
  const { note, lastSeen } = former;
  if (note.ended || Date.now() - lastSeen < ALIVE_MS) return null;
  const at = new Date(lastSeen).toISOString();
  const ran = note.ran.length === 0 ? "" : `; it was running ${note.ran.join(", ")}`;
  return {
    ...{ seq: 0, at, node: null, stream: "node", code: "node.died", args: {} },
    text: `this node died, last seen alive at ${at}: it will report the cause when it ` +
      `restarts${ran}`,
  };
}
