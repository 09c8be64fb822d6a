/**
 * One run in which a guest with two volumes migrates live, while faults are aimed at the switch. It
 * tests the proof in `mod/storage/volumes/DESIGN.md`. A few rules stand in for the HA manager.
 *
 * @module
 */
import type { Violation } from "../../../../mod/sim/checks.ts";
import { SimVolume } from "./device.ts";
import { MigrationTask } from "./migration_task.ts";
import type { VolumeFault, VolumePlan } from "./plan.ts";
import { PveNode } from "./pve_node.ts";
import { type NodeName, Stage, VOLUMES } from "./stage.ts";
import { type Task, waitUntil } from "./tasks.ts";

/** How long after the last fault everything must be in order. */
const LIVENESS_MS = 240_000;
/** How long a guest may wait for a held volume, under one daemon with an up-to-date tree. */
const HELD_MAX_MS = 75_000;
const LOOK_MS = 1000;

export interface VolumesResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  /** How often each kind of event occurred. */
  readonly seen: Readonly<Record<string, number>>;
}

/** `hear` receives each line of the log. */
export function playVolumes(plan: VolumePlan, hear?: (line: string) => void): VolumesResult {
  return new VolumesRun(plan, new Stage(plan, hear)).play();
}

class VolumesRun {
  readonly #plan: VolumePlan;
  readonly #stage: Stage;
  readonly #volumes: readonly SimVolume[];
  readonly #nodes: Readonly<Record<NodeName, PveNode>>;
  #migrations = 0;
  #healedAt = 0;
  #heldMs = 0;
  #isScattered = false;

  constructor(plan: VolumePlan, stage: Stage) {
    this.#plan = plan;
    this.#stage = stage;
    this.#volumes = VOLUMES.map((index) => new SimVolume(stage, index));
    const writers = { youngest: 0 };
    const create = (name: NodeName) =>
      new PveNode(stage.hosts[name], this.#volumes.map(({ devices }) => devices[name]), writers);
    this.#nodes = { a: create("a"), b: create("b") };
  }

  play(): VolumesResult {
    const { world, tasks, violations, seen } = this.#stage;
    for (const node of Object.values(this.#nodes)) tasks.spawn(node.keep(this.#plan.lingers));
    const manager = tasks.spawn(this.#manage());
    while (manager.outcome === null && violations.length === 0) {
      world.runUntil(world.now + LOOK_MS);
      this.#checkProgress();
    }
    if (this.#isScattered) this.#stage.count("", "runs with volumes current on different hosts");
    return { violations, trace: world.trace, seen };
  }

  get #owner(): PveNode {
    return this.#nodes[this.#stage.tree.owner];
  }

  *#manage(): Task {
    const stage = this.#stage;
    for (;; yield 500) {
      const [owner, other] = [this.#owner, this.#nodes[stage.tree.owner === "a" ? "b" : "a"]];
      if (owner.isGivenUp && other.isReady) {
        stage.count(other.host.name, "takeovers");
        stage.commit({ owner: other.host.name });
      } else if (!owner.isReady) continue;
      else if (owner.qemu?.isRunning !== true) yield* this.#start(owner, other);
      else if (this.#migrations < this.#plan.migrations) {
        // Some migrations begin while the last one's faults are still felt.
        const isDue = this.#findUnrest() === null || stage.prng.chance(0.02);
        if (isDue && other.isReady) yield* this.#migrate(owner, other);
      } else if (stage.world.now > this.#healedAt && this.#findUnrest() === null) {
        const before = this.#volumes.map(({ confirmed }) => confirmed);
        yield 4 * LOOK_MS;
        if (this.#volumes.every(({ confirmed, index }) => confirmed !== before[index])) return;
      }
    }
  }

  *#start(node: PveNode, other: PveNode): Task {
    yield* cleanUp(node);
    if (!node.isReady) return;
    const job = node.programs.spawn(node.startGuest(false));
    yield* waitUntil(() => job.outcome !== null || node.isGivenUp);
    if (job.outcome === "done") return this.#stage.count(node.host.name, "starts");
    yield* cleanUp(node);
    if (other.isReady) this.#stage.commit({ owner: other.host.name });
  }

  *#migrate(source: PveNode, target: PveNode): Task {
    const stage = this.#stage;
    const task = new MigrationTask(source, target, this.#plan.tpm);
    const { losses } = source;
    // Otherwise the previous migration may still end with the guest's death.
    const hasArrived = source.devices.every(({ mapping }) => mapping === "active");
    this.#aimFaults(task, ++this.#migrations);
    target.hasTicket = true;
    const job = source.programs.spawn(task.run());
    yield* waitUntil(() => job.outcome !== null || source.isGivenUp);
    if (this.#owner === target) {
      stage.count(target.host.name, "switches");
      target.qemu?.resume();
      return yield* cleanUp(source);
    }
    stage.count(source.host.name, "failed migrations");
    const isSpared = source.losses === losses && !source.mustClean;
    // After a failed rename it is pentad that lets the guest go on.
    if (isSpared && task.isSwitching) source.qemu?.resume();
    if (isSpared && hasArrived && source.qemu?.isRunning !== true) {
      stage.fail("a migration that fails early leaves the guest running", source.host.name);
    }
    if (this.#healedAt === 0 && this.#plan.tpm !== "stalling") {
      stage.fail("a migration without faults succeeds", `number ${this.#migrations} has failed`);
    }
    yield* cleanUp(target);
  }

  #aimFaults(task: MigrationTask, number: number): void {
    const left = new Set(this.#plan.faults.filter(({ migration }) => migration === number));
    const { world, tasks } = this.#stage;
    this.#stage.onMoment = (moment) => {
      if (moment === "halted") this.#checkSwitch(task);
      for (const fault of left) {
        if (fault.moment !== moment) continue;
        left.delete(fault);
        this.#healedAt = Math.max(this.#healedAt, world.now + fault.delayMs + fault.lastsMs);
        tasks.spawn(this.#strike(task[fault.side], fault));
      }
    };
  }

  /** If the source has lost a copy before the guest halted, the task must fail unless that mends. */
  #checkSwitch(task: MigrationTask): void {
    const stage = this.#stage;
    const lost = task.source.devices.find(({ drbd }) => !drbd.isConnected)?.volume.pair;
    if (lost === undefined) return;
    const { connections } = lost;
    stage.world.after(3 * LOOK_MS, () => {
      if (!task.isSwitching || lost.connections !== connections) return;
      stage.fail(
        "a migration that fails early leaves the guest running",
        "it left for an old copy",
      );
    });
  }

  *#strike(node: PveNode, { fault, delayMs, lastsMs }: VolumeFault): Task {
    const stage = this.#stage;
    yield delayMs;
    stage.say(node.host.name, `FAULT ${fault} for ${lastsMs} ms`);
    if (fault !== "link") this.#heldMs = 0;
    if (fault === "crash") node.killGuest();
    else if (fault === "stray") {
      for (const device of node.devices) node.host.kernel.spawn(node.stray(device, lastsMs));
    } else if (fault === "link") {
      stage.linkCuts++;
      yield lastsMs;
      stage.linkCuts--;
    } else yield* node.suffer(fault, lastsMs);
  }

  #checkProgress(): void {
    const stage = this.#stage;
    const { host, qemu, devices } = this.#owner;
    const isHeld = qemu?.isRunning && devices.some(({ mapping }) => mapping === "held");
    this.#heldMs = isHeld && host.isQuorate && host.faults.lag === 0 ? this.#heldMs + LOOK_MS : 0;
    if (this.#heldMs > HELD_MAX_MS) stage.fail("no guest waits for ever", host.name);
    const [first, second] = VOLUMES.map((index) => stage.tree.disks[index].disk?.current);
    this.#isScattered ||= stage.linkCuts > 0 && !first?.some((node) => second?.includes(node));
    if (stage.world.now < this.#healedAt + LIVENESS_MS) return;
    stage.fail("in the end the guest runs again", this.#findUnrest() ?? "it does not write");
  }

  #findUnrest(): string | null {
    const { qemu, devices } = this.#owner;
    if (qemu?.isRunning !== true) return "it does not run";
    for (const { name, mapping, drbd, volume: { index, pair } } of devices) {
      if (mapping !== "active") return `the mapping of ${name} is ${mapping}`;
      const isEqual = pair.reaches(drbd) && pair.missingOn(pair.peerOf(drbd)).size === 0 &&
        this.#stage.tree.disks[index].disk?.current.length === 2;
      if (!isEqual) return `the copies of volume ${index} are not equal`;
    }
    return null;
  }
}

function* cleanUp(node: PveNode): Task {
  node.mustClean = true;
  yield* waitUntil(() => !node.mustClean || node.isGivenUp);
}
