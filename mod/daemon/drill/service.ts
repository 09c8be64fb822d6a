/**
 * A node's part in drills. It reads a drill order from the configuration tree, writes its answer
 * there, and then dies, hangs or goes silent as in a real failure. Recovery is triggered by a timer
 * on this node or by the reboot of its host, so it depends on neither the network nor the client
 * that gave the order.
 *
 * @module
 */
import {
  type Drill,
  DRILL_FILE,
  DRILL_NOTICE_MS,
  drillText,
  parseDrill,
  printDrill,
} from "../../base/cluster/drill.ts";
import type { Settings } from "../../base/settings.ts";
import type { Ports } from "../../host/ports.ts";
import { systemctl, systemdRuns } from "../../host/linux/system/systemd.ts";
import { writeWhole } from "../../api/transact.ts";
import type { Overview } from "../../node/view.ts";
import type { Fact } from "../../streams.ts";
import type { Running } from "../lifecycle/running.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { NodeCable } from "./cable.ts";
import { saveDowntime } from "./downtime.ts";
import { ArmedWatchdog } from "./play_dead.ts";
import { refusalOf } from "./refusal.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { settledIn } from "../../host/linux/fs/off_thread.ts";

const SYSRQ = "/proc/sysrq-trigger";
/** Any watchdog resets a hung host within this time. */
const RESET_MS = 30_000;

/** What {@link Drills} needs from the daemon. */
export interface DrillParts {
  readonly settings: Pick<Settings, "watchdog" | "state" | "proxmox">;
  readonly running: () => Pick<Running, "member" | "runtime"> | null;
  readonly overview: () => Overview;
  readonly recorder: Pick<Recorder, "write">;
  /** Kills the services of this node, and restarts the node after `ms` milliseconds. */
  readonly playDead: (ms: number) => void;
}

/** Carries out the drills that concern this node, and reports those that concern other nodes. */
export class Drills {
  readonly cable = new NodeCable();
  readonly watchdog = new ArmedWatchdog();
  readonly #parts: DrillParts;
  #isBusy = false;

  constructor(parts: DrillParts) {
    this.#parts = parts;
  }

  /** Wraps the node's I/O interfaces and watchdog, so that a drill can inject faults. */
  around<T extends Ports>(ports: T): T {
    return { ...this.cable.around(ports), watchdog: this.watchdog.around(ports.watchdog) };
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    // Ignore drill requests that are loaded at startup or from a Raft snapshot: they are stale.
    if (fact.fact !== "config.applied" || fact.whole) return;
    for (const { path, data, version } of fact.changes) {
      if (path === DRILL_FILE) this.#onDrill(parseDrill(data), version);
    }
  }

  #onDrill(drill: Drill | null, version: number): void {
    if (drill?.state === "begun") this.#say(`drill: ${drillText(drill)}`, "ha.drill");
    if (drill?.state === "over") {
      this.#say(`drill of ${drill.node}: ${drill.said}`, "ha.drill-over");
    }
    if (drill?.state !== "ordered") return;
    const runtime = this.#parts.running()?.runtime;
    // Answer only orders for this incarnation: one for an earlier incarnation has already been
    // carried out.
    if (runtime?.boot === drill.boot) void this.#answer(drill, version).catch(() => {});
  }

  /**
   * Answers a drill order by overwriting it. The write succeeds only if the order is unchanged and
   * a majority stores the answer, so an order that was withdrawn, or that this node reads late, has
   * no effect.
   */
  async #answer(drill: Drill, version: number): Promise<void> {
    const { settings, overview, running } = this.#parts;
    const isArmed = overview().armed;
    const host = drill.host && settings.watchdog === "auto" && isArmed;
    const stays = drill.kind === "kill" && !host ? null : await restartFault(host, isArmed);
    const refusal = () =>
      refusalOf(drill, { overview: overview(), now: Date.now(), isBusy: this.#isBusy, stays });
    const why = refusal();
    const answer: Drill = why === null
      ? { ...drill, state: "begun", host }
      : { ...drill, state: "refused", said: why };
    const outcome = await running()?.member.change({
      expect: [{ path: DRILL_FILE, version }],
      operations: writeWhole(DRILL_FILE, printDrill(answer), true),
      ...{
        author: "root",
        reason: why === null ? "the drill is starting" : "the drill was refused",
      },
    });
    if (outcome?.ok !== true || why !== null) return;
    setTimeout(() => {
      // Check again that the drill is safe: another node may have failed since it was accepted.
      const late = refusal();
      if (late === null) this.#begin(answer);
      else this.#say(`the drill was cancelled: ${late}`, "ha.drill-over");
    }, DRILL_NOTICE_MS);
  }

  #begin({ kind, seconds, host }: Drill): void {
    this.#isBusy = true;
    const ms = 1000 * seconds;
    Deno.unrefTimer(setTimeout(() => {
      this.cable.mend();
      this.#isBusy = false;
    }, ms));
    if (kind === "cut") return this.cable.cut();
    if (kind === "hang") return hang(ms);
    if (!host) return this.#parts.playDead(ms);
    void this.#reset(ms);
  }

  /** Never rejects. */
  async #reset(ms: number): Promise<void> {
    const { state, proxmox } = this.#parts.settings;
    // Proxmox VE cannot finish its boot without the tree that this node mounts.
    if (!proxmox) {
      saveDowntime(state, Date.now(), ms).catch((error) =>
        this.#say(`this node will return as soon as its host has booted: ${error}`, "ha.drill")
      );
      // A disk that hangs must not postpone the reset to a time when it is no longer safe.
      await settledIn(state, DRILL_NOTICE_MS);
    }
    try {
      resetHost();
    } catch (error) {
      // The reset failed, so hang the daemon instead, which makes the watchdog reset the host.
      this.#say(
        `the kernel did not reset this host, so the watchdog will have to: ${error}`,
        "ha.drill",
      );
      hang(Math.max(ms, RESET_MS));
    }
  }

  #say(text: string, code: string): void {
    this.#parts.recorder.write({ stream: "ha", text, routine: false, code });
  }
}

/** Blocks the node's thread, to simulate a hung host. */
function hang(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/**
 * Resets the host without stopping or writing anything, as a power cut or the watchdog does:
 * Documentation/admin-guide/sysrq.rst, command `b`.
 */
function resetHost(): void {
  inMemory(SYSRQ, () => Deno.writeTextFileSync(SYSRQ, "b"));
}

/**
 * Returns why this daemon would not be restarted after the watchdog or a drill has killed it; null
 * if it would be. `host` is true if the host is also reset.
 */
async function restartFault(host: boolean, isArmed: boolean): Promise<string | null> {
  if (!host && !isArmed) return null;
  // systemd sets INVOCATION_ID for each run of a service; see systemd.exec(5).
  const isService = systemdRuns() && Deno.env.get("INVOCATION_ID") !== undefined;
  if (!isService) return "systemd did not start this daemon, so nothing would restart it";
  const { success } = await systemctl("is-enabled", "--quiet", "pentad.service");
  return success
    ? null
    : "systemd does not start pentad after a reboot: run systemctl enable pentad";
}
