/**
 * The five cores of a node (heartbeat, config, storage, HA, join) as one state machine. An event
 * goes to its core. The facts (notifications for other cores) and requests that this core produces
 * go to the cores listed in `wiring.ts`, and so on until no core produces any more.
 *
 * A fact is delivered within the step that produced it. So the cores of a node always agree on what
 * they know, and the order in which they learn it is fixed by `wiring.ts`, not by a scheduler.
 *
 * @module
 */
import { assert } from "../base/assert.ts";
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { Core } from "../base/core.ts";
import type { PastTest } from "../base/cluster/disk_test.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import type { BootId, EventId, NodeId } from "../base/id.ts";
import { earliest, type Instant } from "../base/time.ts";
import type { Build } from "../base/build/build.ts";
import type { Wall } from "../base/wall.ts";
import {
  ConfigCore,
  type ConfigEffect,
  type ConfigEvent,
  type ConfigLimits,
  type FileMerger,
} from "../config/mod.ts";
import { HaCore, type HaEffect, type HaEvent } from "../ha/mod.ts";
import { HeartbeatCore, type HeartbeatEffect, type HeartbeatEvent } from "../heartbeat/mod.ts";
import type { DatabaseContent } from "../host/ports.ts";
import { JoinCore, type JoinEffect, type JoinEvent } from "../join/mod.ts";
import { StorageCore, type StorageEffect, type StorageEvent } from "../storage/mod.ts";
import { type CommonEffect, type Fact, type Request, type Saying } from "../streams.ts";
import { type StreamName, STREAMS } from "../streams.ts";
import { HEARD_BY, SERVED_BY } from "./wiring.ts";

/**
 * Every event that a node can receive. `stream` names the core that receives the event; `node`
 * stands for the node as a whole, which receives ticks and the requests of the API.
 */
export type NodeEvent =
  | { readonly stream: "heartbeat"; readonly event: HeartbeatEvent }
  | { readonly stream: "config"; readonly event: ConfigEvent }
  | { readonly stream: "ha"; readonly event: HaEvent }
  | { readonly stream: "storage"; readonly event: StorageEvent }
  | { readonly stream: "join"; readonly event: JoinEvent }
  | { readonly stream: "node"; readonly event: { readonly kind: "tick" } }
  | {
    readonly stream: "node";
    readonly event: { readonly kind: "request"; readonly request: Request };
  };

type Own<Effect> = Exclude<Effect, CommonEffect>;

/**
 * Every effect that a node can produce; the caller carries them out in order. `fact` effects (state
 * changes that a core announces) and `saying` effects (event log lines) are only informational.
 */
export type NodeEffect =
  & (
    | { readonly stream: "heartbeat"; readonly effect: Own<HeartbeatEffect> }
    | { readonly stream: "config"; readonly effect: Own<ConfigEffect> }
    | { readonly stream: "ha"; readonly effect: Own<HaEffect> }
    | { readonly stream: "storage"; readonly effect: Own<StorageEffect> }
    | { readonly stream: "join"; readonly effect: Own<JoinEffect> }
    | { readonly stream: "node"; readonly effect: { readonly kind: "fact"; readonly fact: Fact } }
    | {
      readonly stream: "node";
      readonly effect: { readonly kind: "saying"; readonly saying: Saying };
    }
  )
  & { readonly cause: EventId };

export interface NodeOptions extends KeyRing {
  readonly self: NodeId;
  readonly boot: BootId;
  /** Identifies the boot of this host; see `HeartbeatOptions`. */
  readonly hostBoot?: string | undefined;
  /** True if an earlier daemon has left the boot note of a sole owner. */
  readonly wasSoleOwner?: boolean;
  /** The boot note that an earlier daemon has left about its lease. */
  readonly tenureNote?: string | null;
  readonly spec: ClusterSpec;
  readonly stored: DatabaseContent;
  readonly disks: readonly string[];
  /** Location of the witness, if it is not a shared disk. */
  readonly home?: string | null;
  /** Results of disk self-tests from earlier runs of this node's daemon. */
  readonly tests?: readonly PastTest[];
  /** Seed for the cores' pseudorandom number generators; chosen at random at each start. */
  readonly seed: number;
  /** The wall clock, for display only; the caller resynchronizes it with the host's time of day. */
  readonly wall: Wall;
  /** The build that this node runs. It is an input, so that another build can replay a recording. */
  readonly build?: Build | undefined;
  /** ID of the group that owns the files in the mounted tree; default 0. */
  readonly groupId?: number;
  /** Merges files that programs save through the mount; absent on most hosts. */
  readonly merger?: FileMerger | undefined;
  /**
   * Limits on the Raft log length and on snapshot chunks; by default, `CONFIG_LIMITS`.
   */
  readonly configLimits?: ConfigLimits;
}

/**
 * Maximum number of messages between cores (facts and requests) that one event may cause. Exceeding
 * it means that cores are triggering each other in a loop, which is a bug.
 */
const FOLLOW_MAX = 10_000;

type AnyCore = Core<unknown, { readonly kind: string }>;
type StreamEvent = Exclude<NodeEvent, { readonly stream: "node" }>;

/** One node as a state machine without I/O, made up of the five cores. */
export class NodeCore implements Core<NodeEvent, NodeEffect> {
  readonly heartbeat: HeartbeatCore;
  readonly config: ConfigCore;
  readonly ha: HaCore;
  readonly storage: StorageCore;
  readonly join: JoinCore;
  readonly #options: NodeOptions;
  #events = 0;
  /** The core that is currently processing an event, or that processed the last one. */
  #stepping: StreamName | null = null;

  constructor(options: NodeOptions, now: Instant) {
    const { self, boot, spec, stored, disks, tests = [], seed, configLimits: limits } = options;
    const { home = null, hostBoot, wasSoleOwner = false, tenureNote = null } = options;
    const { clusterKey, otherKey = null } = options;
    this.#options = options;
    const { wall, build, groupId = 0 } = options;
    this.heartbeat = new HeartbeatCore(
      { self, boot, hostBoot, clusterKey, otherKey, spec, profile: spec.profile, wall, build },
      now,
    );
    this.config = new ConfigCore({
      ...{ self, spec, stored, seed, wall, groupId },
      ...(limits && { limits }),
      merger: options.merger,
    }, now);
    this.ha = new HaCore(
      { self, boot, spec, wall, hasSharedDisks: disks.length > 0, wasSoleOwner, tenureNote },
      now,
    );
    this.storage = new StorageCore(
      { self, boot, spec, disks, home, tests, seed: seed + 2 },
      now,
    );
    this.join = new JoinCore({
      ...{ self, boot, spec, clusterKey, otherKey, wall, startedAt: now },
    });
  }

  /** Starts every core. Must be called once, before the first call to `step`. */
  start(now: Instant): NodeEffect[] {
    const tick = (stream: StreamName): StreamEvent => ({ stream, event: { kind: "tick" } });
    // The config core starts first, and the other cores receive everything that it announces before
    // they start: otherwise they would count votes using a cluster spec that may be badly out of
    // date.
    const effects = this.#run([tick("config")], now);
    const others = STREAMS.filter((stream) => stream !== "config");
    return [...effects, ...this.#run(others.map(tick), now)];
  }

  step(event: NodeEvent, now: Instant): NodeEffect[] {
    if (event.stream !== "node") return this.#run([event], now);
    if (event.event.kind === "request") return this.#run(served(event.event.request), now);
    // With many resources a step is slow, so a heartbeat that is due goes out first, and the other
    // cores run in the next step, which follows immediately.
    const beats = this.ha.isLarge && this.heartbeat.deadline() <= now;
    const due: readonly StreamName[] = beats
      ? ["heartbeat"]
      : STREAMS.filter((stream) => this[stream].deadline() <= now);
    const ticks = due.map((stream) => ({ stream, event: { kind: "tick" } } as StreamEvent));
    // A leader sends its Raft heartbeat with the node's own, so that the two need one wake-up.
    if (due[0] === "heartbeat" && !due.includes("config") && this.config.leads) {
      ticks.push({ stream: "config", event: { kind: "beat" } });
    }
    return this.#run(ticks, now);
  }

  /** Sends a heartbeat that falls due during a slow call to `step`, which began at `began`. */
  meanwhile(began: Instant, now: Instant): NodeEffect[] {
    // Send nothing if no time has passed since the step began: the step has then caused no delay,
    // and the heartbeat can wait for the next timer event.
    if (now <= began || this.heartbeat.deadline() > now || this.#stepping === "heartbeat") {
      return [];
    }
    const cause = this.#cause();
    return this.heartbeat.meanwhile(began, now).map((effect): NodeEffect => {
      assert(
        effect.kind === "datagram" || effect.kind === "say",
        "Sending a heartbeat during a long step produces only datagrams and log lines",
      );
      if (effect.kind === "datagram") return { stream: "heartbeat", effect, cause };
      return { stream: "node", effect: { kind: "saying", saying: effect.saying }, cause };
    });
  }

  /**
   * Called once the I/O requested by a call to `step` has been carried out. `began` is the time of
   * that call.
   */
  settled(began: Instant, now: Instant): void {
    this.ha.settled(began, now);
  }

  deadline(): Instant {
    const { heartbeat, config, ha, storage, join } = this;
    return earliest(
      heartbeat.deadline(),
      config.deadline(),
      ha.deadline(),
      storage.deadline(),
      join.deadline(),
    );
  }

  #cause(): EventId {
    const { self: node, boot } = this.#options;
    return { node, boot, seq: ++this.#events };
  }

  /** Processes the events in `queue`, and appends those that they cause. */
  #run(queue: StreamEvent[], now: Instant): NodeEffect[] {
    const cause = this.#cause();
    const effects: NodeEffect[] = [];
    for (let at = 0; at < queue.length; at++) {
      assert(
        at < FOLLOW_MAX,
        "Each event causes only a bounded number of messages between the cores",
      );
      const { stream, event } = queue[at] as StreamEvent;
      const core = this[stream] as unknown as AnyCore;
      this.#stepping = stream;
      for (const effect of core.step(event, now)) {
        const common = effect as CommonEffect;
        if (common.kind === "tell") {
          const event = { kind: "fact", fact: common.fact } as const;
          for (const stream of HEARD_BY[common.fact.fact]) queue.push({ stream, event });
          effects.push({ stream: "node", effect: event, cause });
        } else if (common.kind === "ask") {
          queue.push(...served(common.request));
        } else if (common.kind === "say") {
          const { saying } = common;
          if (stream !== "config" && saying.because !== null) this.config.note(saying, now);
          effects.push({
            stream: "node",
            effect: { kind: "saying", saying },
            cause,
          });
        } else {
          effects.push({ stream, effect, cause } as unknown as NodeEffect);
        }
      }
    }
    return effects;
  }
}

function served(request: Request): StreamEvent[] {
  return SERVED_BY[request.request].map((stream) => ({
    stream,
    event: { kind: "request", request },
  }));
}
