/**
 * Power fencing: decides which silent nodes are switched off, and when that proves their death. A
 * fence device proves a node dead sooner but is never required: the other ways of proving its death
 * are still pursued while the device is being tried.
 *
 * @module
 */
import { memberOf } from "../../base/cluster/cluster.ts";
import type { BootId, NodeId } from "../../base/id.ts";
import { earliest, earliestOf, type Instant, NEVER } from "../../base/time.ts";
import type { OperationResult } from "../../host/ports.ts";
import type { MemberHealth } from "../../streams.ts";
import type { HaContext } from "../context.ts";
import { isLost, type Words } from "../manager/death.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { type FenceDevice, levelsOf } from "./devices.ts";
import { DECEIVED_MS, Shot, type Target } from "./power_cycle.ts";
import { Switches } from "./switches.ts";
import { type FenceDeviceView, viewOfDevice } from "./view.ts";

/** What power fencing needs from the rest of the HA core. */
export interface FencingWorld {
  readonly files: HaFiles;
  /** True if this node is the manager and hears from a majority. */
  manages(): boolean;
  /** Silent nodes that must be proven dead before some resource can start elsewhere. */
  awaited(): ReadonlySet<NodeId>;
  health(node: NodeId): MemberHealth | null;
  words(node: NodeId): Words | null;
}

/** Switches silent nodes off, and on again, with their fence devices. */
export class Fencing {
  readonly #context: HaContext;
  readonly #world: FencingWorld;
  readonly #switches: Switches;
  readonly #shots = new Map<NodeId, Shot>();
  /**
   * For each node whose fence devices reported "off": the incarnation presumed to have ended, the
   * devices, and the time of the query.
   */
  readonly #ended = new Map<
    NodeId,
    { readonly boot: BootId; readonly by: readonly FenceDevice[]; readonly at: Instant }
  >();

  constructor(context: HaContext, world: FencingWorld) {
    this.#context = context;
    this.#world = world;
    this.#switches = new Switches(context, (node) => world.health(node));
  }

  /**
   * Returns when the node's fence devices were queried and reported that it has no power; null if
   * they have not reported that.
   */
  offAt(node: NodeId): Instant | null {
    return this.#shots.get(node)?.offAt ?? null;
  }

  /**
   * Starts everything that is due: queries of fence devices, and the next step for each node that
   * is being fenced.
   */
  tend(): void {
    const { files } = this.#world;
    this.#switches.tend(files.fenceDevices);
    if (this.#world.manages() && files.fenceDevices.all.length > 0) this.#aim();
    for (const [node, shot] of this.#shots) {
      shot.tend(this.#targetOf(shot.member));
      if (shot.offAt !== null) this.#remember(node, shot.by, shot.offAt);
      if (shot.done) this.#shots.delete(node);
    }
  }

  deadline(): Instant {
    return earliest(this.#switches.deadline(), earliestOf(this.#shots, (shot) => shot.deadline()));
  }

  onEnd(tag: number, result: OperationResult): void {
    this.#switches.onEnd(tag, result);
  }

  onBarrier(tag: string, ok: boolean): void {
    for (const shot of this.#shots.values()) {
      shot.onBarrier(tag, ok, this.#targetOf(shot.member));
    }
  }

  /**
   * Called when a member's health has changed. If a node is still running in the same incarnation
   * after its fence devices reported it off, those devices cannot be controlling its power, so they
   * are no longer trusted.
   */
  onMember({ node, state, boot }: MemberHealth): void {
    if (state !== "online") return;
    this.#switches.onOnline(node);
    const ended = this.#ended.get(node);
    if (ended === undefined) return;
    // A node that seems online shortly after its fence devices reported "off" does not prove them
    // wrong: heartbeats sent just before the power went off may arrive late.
    if (boot === ended.boot && this.#context.now - ended.at < DECEIVED_MS) return;
    this.#ended.delete(node);
    if (boot === ended.boot) { for (const device of ended.by) this.#switches.disbelieve(device); }
  }

  view(): readonly FenceDeviceView[] {
    const { all } = this.#world.files.fenceDevices;
    const { members } = this.#context.spec;
    return all.map((device) => viewOfDevice(device, this.#switches.of(device), members));
  }

  #aim(): void {
    for (const node of this.#world.awaited()) {
      const member = memberOf(this.#context.spec, node);
      if (member === undefined || this.#shots.has(node)) continue;
      const { isAimed, levels } = this.#targetOf(member);
      if (!isAimed || levels.length === 0) continue;
      this.#shots.set(node, new Shot(member, this.#context, this.#switches));
    }
  }

  #targetOf(member: Shot["member"]): Target {
    const { files, manages, awaited, health, words } = this.#world;
    const entry = files.status.nodes.get(member.id);
    const known = health(member.id);
    const incarnation = known?.boot ?? entry?.boot;
    const said = words(member.id);
    // A node that shut down cleanly is not switched off, because an administrator may be working on
    // its host.
    const hasLeft = said?.words === "clean-stop" && said.boot === incarnation;
    const levels = levelsOf(files.fenceDevices, member);
    const isMember = memberOf(this.#context.spec, member.id) !== undefined;
    const isAttended = !isMember || entry?.confirmed === true;
    return {
      isAimed: manages() && awaited().has(member.id) && entry?.state === "fence" &&
        isLost(known) && !isAttended && !entry.maintenance && !hasLeft,
      isAttended,
      isOnline: known?.state === "online",
      lastHeard: known?.lastHeard ?? NEVER,
      levels: levels.filter((level) => level.every((each) => this.#switches.isBelieved(each))),
      devices: levels.flat(),
    };
  }

  #remember(node: NodeId, by: readonly FenceDevice[], at: Instant): void {
    const boot = this.#world.health(node)?.boot ??
      this.#world.files.status.nodes.get(node)?.boot;
    if (boot !== undefined) this.#ended.set(node, { boot, by, at });
  }
}
