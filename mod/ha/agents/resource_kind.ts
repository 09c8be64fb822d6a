/** What pentad needs to know about a kind of resource. @module */
import type { ResourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { FreezeTarget } from "../../host/ports.ts";
import type { Inspection } from "../readiness/inspection.ts";
import type { Action, OcfAction } from "./action.ts";
import type { DriverPorts, KindDriver } from "./agent_driver.ts";
import type { Engine } from "./ocf/promotable.ts";
import type { Properties } from "./property.ts";

/** The properties of one resource, as they are written in `ha/resources.cfg`. */
export type WrittenProperties = ReadonlyMap<string, string>;

/** Default time limits; null means that the resource agent's own limit applies. */
export type Timeouts = Readonly<Record<"start" | "stop" | "monitor", Millis | null>>;

/** Where `pentad ha logs` finds what a resource has logged. */
export type LogSource =
  /** What its main process prints, and what its operations have printed. */
  | { readonly from: "output" }
  /** What its start has printed, and what the processes that it left have printed since. */
  | { readonly from: "start-output" }
  | { readonly from: "file"; readonly path: string }
  | { readonly from: "journal"; readonly unit: string }
  | { readonly from: "containers"; readonly filter: string; readonly isProject: boolean }
  | { readonly from: "database"; readonly engine: Engine; readonly action: OcfAction };

/** A kind of resource. Each has a folder with a `kind.ts`, and a line in `all.ts`. */
export interface ResourceKind<Of extends Action = Action> {
  /** The part of a resource's ID before the colon. */
  readonly name: Of["kind"];
  /** What it runs, in a few words, if the name does not say so. */
  readonly summary?: string;
  /** Its place in lists and in the help; kinds without one come last. */
  readonly position?: number;
  /** Its own properties. Kinds that use the same name must use the same object. */
  readonly properties: Properties;
  readonly timeouts: Timeouts;
  /**
   * The feature that a build must report to run this kind (`cli/install/features.ts`); null if
   * every build runs it. If absent, the kind is a feature of its own.
   */
  readonly feature?: string | null;

  /** Parses the resource `KIND:name` into its action, or returns an error message. */
  read(name: string, properties: WrittenProperties): Of | string;
  /** For a kind with the property `instances`: why this resource must run only once; else null. */
  whyOnlyOnce?(action: Of): string | null;
  /** Returns why a new definition is refused, although one that is in force stays valid. */
  refusal?(action: Of): string | null;
  /**
   * The settings that take effect only at a start. The result for a definition must never change
   * between versions, because its checksum is compared with those that earlier versions recorded.
   */
  startSettings?(action: Of): readonly unknown[];
  /**
   * Identifies what the resource runs, so that a renamed resource does not run twice. Leaves out
   * monitoring and cleanup, which a user might change along with the name.
   */
  identity(action: Of): readonly unknown[];
  /** True if the first restart after a crash needs no pause, because the start checks what is left. */
  restartsAtOnce?(action: Of): boolean;
  /** Where clients find the resource, for the status: an address or a mount point. */
  endpoint?(action: Of): string | null;
  /** Absent for a kind that runs no program. */
  logSource?(action: Of): LogSource;
  /** Notes what a host lacks to start it. Only `readiness/inspector_driver.ts` calls this. */
  inspect?(action: Of, host: Inspection): void;
  /** How long its driver's `prepare` takes, for which a planned move waits; 0 if it is not needed. */
  prepareMs?(action: Of): Millis;
  /** Set if its driver's `prepare` runs only for a planned move, which does not wait for it. */
  readonly preparesMove?: true;
  /** True if a planned move first calls its driver's `prepareStop`, and waits for that. */
  preparesStop?(action: Of): boolean;
  /** The directories that it fills for the resources after it; `unknown` if it may mount anything. */
  provides?(action: Of): readonly string[] | "unknown";
  /** The names of the replicated disks that it writes to. */
  disks?(action: Of): readonly string[];
  /** For a kind that can have a network gate: how its definition lets it act past that, if it does. */
  findExit?(action: Of): string | null;
  /** What must be frozen to pause it. Without a target, its whole service is killed instead. */
  freezeTarget?(action: Of, id: ResourceId): FreezeTarget | null;
  /** Creates this node's driver. Only `node/action_driver.ts` calls this, never a core. */
  driver(ports: DriverPorts): KindDriver<Of>;

  /** Another command than `ha add` creates such resources, so its help leaves the kind out. */
  readonly hasOwnCommand?: true;
  /**
   * Set for a guest: the folder below `nodes/NODE/` with its definition, which decides which node
   * owns it even while it is stopped.
   */
  readonly guestFolder?: string;
  /** It can move while it runs; its driver has `migration`. */
  readonly migratesLive?: true;
  /** Its check runs a program and can occasionally be slow, so one failure is tolerated. */
  readonly hasSlowChecks?: true;
  /** It counts as starting for as long as its driver's checks say that it is `booting`. */
  readonly reportsBoot?: true;
  /** It may have been started outside pentad, so all nodes call the driver's `find` first. */
  readonly isProbed?: true;
  /** Probes are cheap, so the other nodes repeat them while it runs. */
  readonly isProbedWhileRunning?: true;
  /** Its driver's `find` fetches what it needs, and it waits for that (`node/standby.ts`). */
  readonly needsStandby?: true;
  /** `pentad adopt` can take it over from keepalived or Pacemaker while it runs. */
  readonly isAdoptable?: true;
}
