/** Whether this node reaches the addresses that other nodes hold. Only the verdict reads it. @module */
import { parseAddress } from "../../base/address.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { IpAction } from "../agents/action.ts";
import type { HaContext } from "../context.ts";
import type { Definitions } from "../files/resources.ts";

/** These travel as doubts in a node's survey, so they must not change between versions. */
export const NOT_YET_REACHED = "has not reached the address yet";
export const UNREACHABLE = "cannot reach the address";

const REPEAT_MS: Millis = 30_000;
const RETRY_MS: Millis = 2000;
/** Routes may need this long to follow a move, and a few lost packets are no finding. */
export const PATIENCE_MS: Millis = 20_000;
const PROBES_MAX = 16;

interface Watched {
  readonly action: IpAction;
  readonly holder: NodeId | null;
  doubt: string | null;
  dueAt: Instant;
  failingSince: Instant | null;
}

type Context = Pick<HaContext, "now" | "self" | "spec" | "tag" | "do">;

export class Reachability {
  readonly #context: Context;
  readonly #probes = new Map<number, Watched>();
  #watched = new Map<ResourceId, Watched>();
  #resources: Definitions["resources"] | null = null;
  #isNews = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** An address has a doubt before it starts, so no verdict can come ahead of the observation. */
  listDoubts(resources: Definitions["resources"]): (readonly [ResourceId, string])[] {
    this.#define(resources);
    this.#isNews = false;
    return [...this.#watched].flatMap(([id, { doubt }]) => doubt ? [[id, doubt] as const] : []);
  }

  /** Starts the probes that are due. Returns true if the doubts have changed. */
  tend(resources: Definitions["resources"], findHolder: (id: ResourceId) => NodeId | null) {
    this.#define(resources);
    const { now, self, spec } = this.#context;
    for (const [id, known] of this.#watched) {
      const holder = findHolder(id);
      const watched = holder === known.holder ? known : watchAnew(known.action, holder);
      this.#watched.set(id, watched);
      this.#isNews ||= watched.doubt !== known.doubt;
      if (holder === null || holder === self) continue;
      if (now < watched.dueAt || this.#probes.size >= PROBES_MAX) continue;
      const { address, prefix, interface: link, provider, reachPort } = watched.action;
      // The firewalls between the members are most likely to let their own port through.
      const port = reachPort ?? parseAddress(memberOf(spec, holder)?.peer ?? "")?.port ?? 0;
      const target = { address, prefix, interface: link, port, isRouted: provider !== undefined };
      const tag = this.#context.tag();
      watched.dueAt = after(now, REPEAT_MS);
      this.#probes.set(tag, watched);
      this.#context.do({ kind: "reach", tag, target });
    }
    return this.#isNews;
  }

  /** True if a result only repeats that the address answers. */
  confirms(tag: number, isReached: boolean): boolean {
    return isReached && this.#probes.get(tag)?.doubt === null;
  }

  onProbed(tag: number, isReached: boolean): void {
    const { now } = this.#context;
    const watched = this.#probes.get(tag);
    if (watched === undefined) return;
    this.#probes.delete(tag);
    const before = watched.doubt;
    watched.failingSince = isReached ? null : watched.failingSince ?? now;
    if (watched.failingSince === null) watched.doubt = null;
    else {
      // Many silent addresses must leave turns for the others.
      watched.dueAt = after(now, RETRY_MS * Math.ceil(2 * this.#watched.size / PROBES_MAX));
      if (now - watched.failingSince >= PATIENCE_MS) watched.doubt = UNREACHABLE;
    }
    this.#isNews ||= watched.doubt !== before;
  }

  #define(resources: Definitions["resources"]): void {
    if (resources === this.#resources) return;
    this.#resources = resources;
    const before = this.#watched;
    this.#watched = new Map();
    for (const { id, action } of resources.values()) {
      if (action.kind !== "ip" || action.reachPort === 0) continue;
      const known = before.get(id);
      const isSame = known !== undefined && JSON.stringify(known.action) === JSON.stringify(action);
      this.#watched.set(id, isSame ? known : watchAnew(action, null));
    }
  }
}

function watchAnew(action: IpAction, holder: NodeId | null): Watched {
  return { action, holder, doubt: NOT_YET_REACHED, dueAt: EPOCH, failingSince: null };
}
