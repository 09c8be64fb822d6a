/**
 * One simulated run that tests a replicated disk: a program writes to it continuously while nodes,
 * network and copies fail. No acknowledged write may be missing where the disk is used. Then everything
 * is repaired, and both copies must become equal, with the program running.
 *
 * @module
 */
import { without } from "../../../../mod/base/cluster/disk_facts.ts";
import { diskPath, printDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import { decodeText } from "../../../../mod/base/codec/bytes.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { Admin, wholeFile } from "../../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import { Checks, type Violation } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { Accidents } from "../copies/accidents.ts";
import type { ReportCode } from "../copies/copy_daemon.ts";
import { CopyDaemons } from "../copies/copy_daemons.ts";
import type { DrbdHost } from "../copies/drbd.ts";
import { Reboots } from "../copies/reboots.ts";
import { recordOf } from "../../../../mod/sim/copies/records.ts";
import {
  DISK,
  DISK_ID,
  type Place,
  PROGRAM_ID,
  SimReplicatedDisk,
} from "../copies/replicated_disk.ts";
import { linger } from "../host/lingering.ts";
import type { CopyPlan } from "./copies_plan.ts";
import { strikeCopies } from "./copy_faults.ts";
import { strike } from "./faults.ts";
import { useFaultyStores } from "../store/mod.ts";

/** How long a healed cluster may take to settle. */
const LIVENESS_MS = 90_000;
/**
 * Once everything is repaired, the interval at which an administrator retries resources that failed
 * on every node.
 */
const RETRY_MS = 15_000;
/**
 * How long writes on the DRBD primary may stay suspended while its node has a majority and its copy
 * is current.
 */
const FROZEN_MAX_MS = 16_000;
const LOOK_MS = 500;
const BEGIN_MS = 50;

/** The result of a run. */
export interface CopiesResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  readonly simulatedMs: number;
  readonly takeovers: number;
  /** How many times each kind of replication event occurred. */
  readonly seen: Readonly<Record<string, number>>;
}

/**
 * Runs a replicated disk simulation according to `plan` and returns the result. `hear` receives
 * each line of the log.
 */
export function playCopies(plan: CopyPlan, hear: (line: string) => void = quiet): CopiesResult {
  return new CopiesRun(plan, hear).play();
}

function quiet(): void {
  // By default the log is dropped.
}

class CopiesRun {
  readonly #plan: CopyPlan;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #admin: Admin;
  readonly #disk: SimReplicatedDisk;
  readonly #daemons: CopyDaemons;
  readonly #say: (who: string, text: string) => void;
  /**
   * For each DRBD primary that should be able to resume writing, the time at which its writes were
   * suspended. The time is reset if its daemon restarts or a helper process dies, either of which
   * changes `key`.
   */
  readonly #frozen = new Map<DrbdHost, { readonly key: string; readonly since: number }>();
  #accidents: Accidents | null = null;
  #reboots: Reboots | null = null;
  /** The node whose copy an administrator has kept after a split. */
  #kept: string | null = null;
  #takeovers = 0;
  /** Counts the takeovers of the disk that did not wait for its node's death. */
  readonly #early = { "by replication": 0, "from a running writer": 0 };
  /** True once the copies of the replicated disk have diverged. */
  #isSplit = false;
  #isReported = false;
  /**
   * Nodes that have reported that their writes are blocked because the peer continued without them,
   * so that an administrator must restart them. The value is the reporting incarnation's number.
   */
  readonly #replaced = new Map<SimNode, number>();

  constructor(plan: CopyPlan, hear: (line: string) => void) {
    this.#plan = plan;
    this.#say = (who, text) =>
      hear(`${(this.#cluster.world.now / 1000).toFixed(3)} ${who} ${text}`);
    this.#cluster = new SimCluster(plan.seed, {
      ...{ shape: plan.shape, options: plan.world },
      events: {
        onFact: (node, fact) => this.#onFact(node, fact),
        onSaying: ({ name }, { stream, text, routine }) => {
          if (!routine) this.#say(name, `${stream} ${text}`);
        },
        onLife: (node, what) => {
          this.#say(node.name, `host ${what}`);
          if (!node.host.powered) this.#disk.powerOff(node.host.index);
        },
      },
    });
    useFaultyStores(this.#cluster.site);
    this.#checks = new Checks(this.#cluster);
    this.#admin = new Admin(this.#cluster);
    this.#disk = new SimReplicatedDisk(this.#cluster, {
      ...{ checks: this.#checks, say: this.#say },
      onDamage: (what) => this.#onDamage(what),
    });
    this.#daemons = new CopyDaemons(this.#cluster, {
      disk: this.#disk,
      say: this.#say,
      onReport: (node, code) => this.#onReport(node, code),
    });
    this.#cluster.site.plant.onChange((id, host, runs) =>
      this.#say(this.#cluster.node(host).name, `plant ${id} ${runs ? "runs" : "is gone"}`)
    );
  }

  play(): CopiesResult {
    const { world } = this.#cluster;
    const { faults, copyFaults, safetyMs } = this.#plan;
    this.#cluster.bootAll();
    world.after(0, () => this.#define());
    const struck = {
      resources: [PROGRAM_ID],
      onAcknowledged: (run: () => void) => void (this.#disk.onAcknowledged = run),
    };
    for (const fault of faults) world.at(fault.at, () => strike(this.#cluster, fault, struck));
    for (const fault of copyFaults) {
      world.at(fault.at, () => {
        this.#say("", `copies ${fault.fault}`);
        strikeCopies(this.#cluster, this.#disk, fault);
      });
    }
    this.#planAccidents();
    this.#planLingerings();
    this.#planReboots();
    this.#runUntil(safetyMs);
    this.#heal();
    this.#retryLater();
    // A stop counts only if it lasts, and the named copy is still intact after a while.
    if (this.#accidents !== null) this.#runUntil(safetyMs + 2 * RETRY_MS);
    while (world.now < safetyMs + LIVENESS_MS && this.#unrest() !== null) {
      this.#runUntil(world.now + LOOK_MS);
      this.#cleanUp();
    }
    const unrest = this.#unrest();
    if (unrest !== null) this.#checks.fail("a healed cluster comes to rest", unrest);
    const { violations } = this.#checks;
    return {
      ...{ violations, trace: world.trace, simulatedMs: world.now, takeovers: this.#takeovers },
      seen: {
        ...this.#disk.pair.seen,
        ...this.#reboots?.seen,
        splits: Number(this.#isSplit),
        ...(this.#plan.lingerings && this.#early),
        ...(this.#accidents && {
          accidents: this.#accidents.count,
          stops: Number(this.#accidents.judgeStop() === null),
        }),
      },
    };
  }

  #planLingerings(): void {
    if (this.#plan.lingerings === undefined) return;
    for (const id of [DISK_ID, PROGRAM_ID]) this.#checks.writers.add(id);
    for (const fault of this.#plan.lingerings) {
      this.#cluster.world.at(fault.at, () => {
        const writer = this.#disk.places.find(({ drbd }) => drbd.isPrimary);
        if (writer !== undefined) linger(this.#cluster, writer.at, fault);
      });
    }
  }

  #planReboots(): void {
    if (this.#plan.reboots === undefined) return;
    const reboots = this.#reboots = new Reboots({
      cluster: this.#cluster,
      checks: this.#checks,
      disk: this.#disk,
      findDaemon: (node) => this.#daemons.find(node),
    });
    for (const each of this.#plan.reboots) {
      this.#cluster.world.at(each.at, () => reboots.strike(each));
    }
  }

  #planAccidents(): void {
    if (this.#plan.accidents === undefined) return;
    const accidents = this.#accidents = new Accidents({
      cluster: this.#cluster,
      disk: this.#disk,
      record: () => this.#daemons.record(),
      store: (disk) => this.#admin.write(diskPath(DISK), decodeText(printDisk(disk)) ?? ""),
      storeAsClient: (disk) =>
        this.#admin.change((config) => wholeFile(config, diskPath(DISK), printDisk(disk))),
    });
    for (const each of this.#plan.accidents) {
      this.#cluster.world.at(each.at, () => {
        this.#say(this.#cluster.node(each.node).name, `accident ${each.accident}`);
        accidents.strike(each);
      });
    }
  }

  /**
   * Called when the copies of the replicated disk diverge. Fails the run, unless its plan includes
   * an administrator overriding pentad with manual DRBD commands.
   */
  #onDamage(what: string): void {
    if (!this.#isSplit) this.#say("", `the copies diverge: ${what}`);
    this.#isSplit = true;
    if (!this.#plan.isForced) this.#checks.fail("no acknowledged write is lost", what);
  }

  #onFact(node: SimNode, fact: Fact): void {
    this.#checks.onFact(node, fact);
    if (fact.fact === "ha.takeover") this.#onTakeover(fact);
    this.#daemons.onFact(node, fact);
    const daemon = this.#daemons.find(node);
    if (daemon && fact.fact === "config.applied") this.#reboots?.observe(daemon.read(DISK));
  }

  #onTakeover({ id, from, proof }: Extract<Fact, { fact: "ha.takeover" }>): void {
    this.#takeovers++;
    if (id !== DISK_ID || proof !== "replication") return;
    const place = this.#disk.places.find(({ at }) => this.#cluster.node(at).id === from);
    this.#early["by replication"]++;
    if (place !== undefined && this.#disk.isOpen(place.at)) this.#early["from a running writer"]++;
  }

  #onReport(node: SimNode, code: ReportCode): void {
    if (code === "storage.copies-split") this.#isReported = true;
    else this.#replaced.set(node, node.host.lives);
  }

  #define(): void {
    const [first, second] = this.#cluster.nodes.map(({ name }) => name);
    const nodes = [first ?? "", second ?? ""];
    this.#admin.write(...recordOf(DISK_ID, { nodes, writer: null }));
    const both = `\tresources ${DISK_ID},${PROGRAM_ID}\n`;
    this.#admin.write(
      RULES_FILE,
      [
        `node-affinity: copies\n${both}\tnodes ${nodes.join()}\n\tstrict 1\n`,
        `resource-affinity: together\n${both}\taffinity positive\n`,
        `ordering: disk-first\n${both}\tstrict 1\n`,
      ].join("\n"),
    );
    const recovery = this.#plan.lingerings && { recover_on: "storage" };
    for (const id of [DISK_ID, PROGRAM_ID]) this.#admin.set(id, { ...recovery });
    this.#begin();
  }

  /** Defines the resources, once the rules that apply to them are in the configuration tree. */
  #begin(): void {
    const { nodes, world } = this.#cluster;
    const isKnown = nodes.some(({ runtime }) => runtime?.node.config.stat(RULES_FILE));
    if (isKnown) this.#admin.apply();
    else world.after(BEGIN_MS, () => this.#begin());
  }

  #runUntil(time: number): void {
    const { world } = this.#cluster;
    while (world.now < time && this.#checks.violations.length === 0) {
      world.runUntil(Math.min(time, world.now + LOOK_MS));
      for (const place of this.#disk.places) this.#checkProgress(place);
    }
  }

  /**
   * Checks that a DRBD primary with a majority and a current copy resumes writing after losing its
   * peer, even if the helper process that asks the daemon for permission dies.
   */
  #checkProgress({ drbd, at, helpers }: Place): void {
    const { world } = this.#cluster;
    const { runtime, host } = this.#cluster.node(at);
    const daemon = this.#daemons.find(this.#cluster.node(at));
    const isAble = runtime?.board.position?.writable === true && !host.paused &&
      daemon?.read(DISK).disk?.current.includes(drbd.name) === true;
    const key = `${host.lives} ${helpers.deaths}`;
    const before = this.#frozen.get(drbd);
    if (!drbd.isPrimary || !drbd.isFrozen || !isAble) this.#frozen.delete(drbd);
    else if (before?.key !== key) this.#frozen.set(drbd, { key, since: world.now });
    else if (world.now - before.since > FROZEN_MAX_MS) {
      this.#checks.fail("a writer with a majority goes on", `${drbd.name} is frozen`);
    }
  }

  /** Repairs all injected faults and powers all hosts on. */
  #heal(): void {
    const { site, all } = this.#cluster;
    this.#disk.isCalm = true;
    this.#disk.isCut = false;
    this.#disk.onGap = this.#disk.onAcknowledged = null;
    site.network.heal();
    site.disks.heal();
    for (const { host } of all) {
      host.powerOn();
      for (const id of [DISK_ID, PROGRAM_ID]) site.plant.sicken(id, host.index, null);
    }
  }

  /**
   * Simulates an administrator undoing the effects of manual DRBD commands. Diverged copies are
   * resolved only after a daemon has reported them.
   */
  #cleanUp(): void {
    const disk = this.#disk;
    const { isForced, copyFaults } = this.#plan;
    if (!isForced && !copyFaults.some(({ fault }) => fault === "take")) return;
    for (const place of disk.places) {
      if (place.isByHand) disk.release(place.at);
      place.isByHand = false;
      const node = this.#cluster.node(place.at);
      const isReplaced = this.#replaced.get(node) === node.host.lives;
      if (isReplaced && place.drbd.isFrozen) node.host.powerCut(0);
    }
    this.#useKept();
    if (!this.#isReported || !disk.pair.hosts.some(({ isSplit }) => isSplit)) return;
    const { current = [] } = this.#daemons.record() ?? {};
    const unused = disk.places.filter(({ at }) => !disk.isOpen(at));
    const wrong = unused.find(({ drbd }) => !current.includes(drbd.name)) ?? unused[0];
    if (wrong === undefined) return;
    this.#say(wrong.drbd.name, "an administrator discards this copy");
    disk.pair.discard(wrong.drbd);
    disk.settle();
    this.#kept = disk.pair.peerOf(wrong.drbd).name;
  }

  /** If the discarded copy was the current one, pentad waits for `disk use` and `disk replace`. */
  #useKept(): void {
    const [kept, record] = [this.#kept, this.#daemons.record()];
    if (kept === null || record?.current.length !== 0) return;
    this.#kept = null;
    this.#say(kept, "an administrator accepts the loss");
    const [flaws, generations] = [without(record.flaws, kept), without(record.generations, kept)];
    const used = printDisk({ ...record, current: [kept], flaws, generations });
    this.#admin.write(diskPath(DISK), decodeText(used) ?? "");
  }

  #retryLater(): void {
    this.#cluster.world.after(RETRY_MS, () => {
      const shown = this.#cluster.node(0).runtime?.node.ha.view().resources ?? [];
      const failed = shown.filter(({ state }) => state === "error");
      if (failed.length > 0) this.#admin.order(failed.map(({ id }) => `retry ${id}`).join("\n"));
      this.#retryLater();
    });
  }

  /** Why the cluster has not settled yet; null if it has. */
  #unrest(): string | null {
    if (this.#checks.violations.length > 0) return null;
    for (const { name, runtime } of this.#cluster.all) {
      if (runtime === null) return `${name} is not running`;
      if (runtime.board.position?.writable !== true) return `${name} cannot write`;
      if (!runtime.node.ha.view().guard.held) return `${name} does not hold its lease`;
    }
    const stop = this.#accidents?.judgeStop();
    if (stop !== undefined) return stop;
    const shown = this.#cluster.node(0).runtime?.node.ha.view().resources ?? [];
    const { pair } = this.#disk;
    for (const id of [DISK_ID, PROGRAM_ID]) {
      const runs = this.#cluster.site.plant.running().get(id)?.size ?? 0;
      const known = shown.find((each) => each.id === id);
      if (runs !== 1) return `${id} is running on ${runs} nodes: ${known?.state} ${known?.reason}`;
    }
    if (this.#isSplit && !this.#isReported) {
      return "no daemon reports that the copies have diverged";
    }
    const [first, second] = pair.hosts;
    if (!first.isConnected || !second.isConnected) return "the copies are not connected";
    const isEqual = first.data.size === second.data.size &&
      first.data.isSubsetOf(second.data) && pair.hosts.every(({ own }) => own === "UpToDate");
    if (!isEqual) return `the copies are not equal: ${first.own}, ${second.own}`;
    const { current = [] } = this.#daemons.record() ?? {};
    return current.length === 2 ? null : `only ${current.join()} counts as current`;
  }
}
