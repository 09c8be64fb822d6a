/**
 * Two hosts and the tree that they share with a witness. Consensus is not simulated: a change takes
 * effect at one instant, and each host learns of it later.
 *
 * @module
 */
import { parseDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Claim } from "../../../../mod/base/volumes/volume.ts";
import { encodeText } from "../../../../mod/base/codec/bytes.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { KnownDisk } from "../../../../mod/storage/mod.ts";
import type { Violation } from "../../../../mod/sim/checks.ts";
import { recordOf } from "../../../../mod/sim/copies/records.ts";
import { DISK_ID } from "../copies/replicated_disk.ts";
import { draw } from "../../../../mod/sim/options.ts";
import { World } from "../../../../mod/sim/world.ts";
import type { Moment, VolumePlan } from "./plan.ts";
import { Refusal, type Task, TaskGroup, waitUntil } from "./tasks.ts";
import { VolumeOwners } from "../../../../mod/base/volumes/owners.ts";
import { definitionPath } from "../../../../mod/ha/agents/vm/vm.ts";

export const NODES = ["a", "b"] as const;
export type NodeName = typeof NODES[number];
export const VOLUMES = [0, 1] as const;
export type VolumeIndex = typeof VOLUMES[number];

export const VMID = 100;
const LENDER_VMID = 110;
const MAJORITY_MS = 4000;

export interface Tree {
  /** The node that has the guest's definition. */
  readonly owner: NodeName;
  readonly claims: Readonly<Record<VolumeIndex, Claim | null>>;
  readonly disks: Readonly<Record<VolumeIndex, KnownDisk>>;
}

export class Stage {
  readonly world: World;
  readonly prng: Prng;
  readonly hosts: Readonly<Record<NodeName, Host>>;
  /** The tasks that no fault ends. */
  readonly tasks: TaskGroup;
  readonly violations: Violation[] = [];
  readonly seen: Record<string, number> = {};
  readonly #hear: ((line: string) => void) | undefined;
  readonly #labels: Readonly<Record<VolumeIndex, string>>;
  /** The index of owners for each place of the guest's definition. */
  readonly #owners = { a: new VolumeOwners(), b: new VolumeOwners() };
  tree: Tree;
  linkCuts = 0;
  onMoment: (moment: Moment) => void = () => {};

  constructor({ seed, lender }: VolumePlan, hear?: (line: string) => void) {
    this.world = new World(seed);
    this.prng = this.world.prng("volumes");
    this.tasks = new TaskGroup(this.world);
    this.#hear = hear;
    const [, text] = recordOf(DISK_ID, { nodes: NODES, writer: null });
    const disk = { disk: parseDisk(encodeText(text)), version: 1 };
    this.tree = { owner: "a", claims: { 0: null, 1: null }, disks: { 0: disk, 1: disk } };
    this.hosts = { a: new Host(this, "a"), b: new Host(this, "b") };

    this.#labels = { 0: `vm-${VMID}-disk-0`, 1: `vm-${lender ? LENDER_VMID : VMID}-disk-1` };
    const attach = (...indexes: readonly VolumeIndex[]) =>
      encodeText(indexes.map((at) => `scsi${at}: pentad:${this.#labels[at]}\n`).join(""));
    for (const node of NODES) {
      if (lender) this.#owners[node].note(definitionPath(lender, LENDER_VMID), attach(1));
      this.#owners[node].note(definitionPath(node, VMID), attach(...VOLUMES));
    }
  }

  /** Returns the node of a volume's owner, as a host sees it. */
  findOwner({ tree, name }: Host, index: VolumeIndex): string | null {
    const volume = { name: this.#labels[index], claim: tree.claims[index] };
    return this.#owners[tree.owner].find(volume, name)?.node ?? null;
  }

  /** True if a guest may be running on the other host's current copy, as a host sees it. */
  isContested({ tree, name }: Host, index: VolumeIndex): boolean {
    const peer = this.hosts[name === "a" ? "b" : "a"];
    const volume = { name: this.#labels[index], claim: tree.claims[index] };
    return tree.disks[index].disk?.current.includes(peer.name) === true && !peer.isGivenUp() &&
      this.#owners[tree.owner].hasOwnerOn(volume, peer.name);
  }

  /** Draws the duration of a command or a message. */
  drawDelay(): Millis {
    return draw(this.prng, this.prng.chance(0.03) ? [30, 600] : [1, 30]);
  }

  commit(change: Partial<Tree>): void {
    this.tree = { ...this.tree, ...change };
    if (change.disks === undefined) this.say("tree", JSON.stringify(change));
    for (const name of NODES) this.world.after(this.drawDelay(), () => this.hosts[name].catchUp());
  }

  say(who: string, text: string): void {
    this.#hear?.(`${(this.world.now / 1000).toFixed(3)} ${who} ${text}`);
  }

  count(who: string, event: string): void {
    this.say(who, event);
    this.seen[event] = (this.seen[event] ?? 0) + 1;
  }

  fail(rule: string, what: string): void {
    this.violations.push({ at: this.world.now, rule, what });
  }
}

export class Host {
  readonly stage: Stage;
  readonly name: NodeName;
  /** What ends with the daemon, and what ends only with the power. */
  readonly daemon: TaskGroup;
  readonly kernel: TaskGroup;
  /** How many faults of each kind are in force. */
  readonly faults = { isolation: 0, power: 0, restart: 0, lag: 0 };
  tree: Tree;
  boots = 0;
  isGivenUp: () => boolean = () => false;
  onTree: () => void = () => {};

  constructor(stage: Stage, name: NodeName) {
    this.stage = stage;
    this.name = name;
    this.tree = stage.tree;
    this.daemon = new TaskGroup(stage.world);
    this.kernel = new TaskGroup(stage.world);
  }

  get hasDaemon(): boolean {
    return this.faults.power + this.faults.restart === 0;
  }

  get isReachable(): boolean {
    return this.faults.power + this.faults.isolation === 0;
  }

  get isQuorate(): boolean {
    return this.hasDaemon && this.isReachable;
  }

  /** Returns false if the host's tree stays behind. */
  catchUp(): boolean {
    if (this.tree === this.stage.tree) return this.isQuorate;
    if (!this.isQuorate || this.faults.lag > 0) return false;
    this.tree = this.stage.tree;
    this.onTree();
    return true;
  }

  *barrier(): Task {
    yield this.stage.drawDelay();
    if (!(yield* waitUntil(() => this.catchUp(), MAJORITY_MS))) throw new Refusal();
  }

  /** Returns false if `edit` returns null. A change may take effect although it is refused. */
  *change(edit: (tree: Tree) => Partial<Tree> | null): Task<boolean> {
    yield this.stage.drawDelay();
    if (!(yield* waitUntil(() => this.isQuorate, MAJORITY_MS))) throw new Refusal();
    const change = edit(this.stage.tree);
    if (change !== null) this.stage.commit(change);
    yield* this.barrier();
    return change !== null;
  }
}
