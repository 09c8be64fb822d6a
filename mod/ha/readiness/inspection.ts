/**
 * How a kind of resource says what it needs: a function that reads facts about the host and notes
 * what is lacking. The function never waits. If a fact is not known yet, it gets undefined, and is
 * called again once the fact has been probed, and whenever the fact changes.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { InspectionPort } from "../../host/ports.ts";
import type { Action } from "../agents/action.ts";
import type { DriverPorts } from "../agents/agent_driver.ts";
import { NOT_CHECKED, type Obstacle } from "./obstacle.ts";

export interface InspectionPorts extends DriverPorts {
  readonly inspection: InspectionPort;
}

/** A resource to inspect, with what the resources around it bring to its node. */
export interface Subject {
  readonly id: ResourceId;
  readonly action: Action;
  /** True if it should run. */
  readonly isWanted: boolean;
  /** True if a strict rule keeps it off this node, so that there is nothing to find out. */
  readonly isExcluded: boolean;
  /** True if a former cluster manager may have left it running. */
  readonly isAdopted: boolean;
  /** True if a rule makes it start after another resource. */
  readonly hasPredecessor: boolean;
  /** The directories that other resources fill before it starts. */
  readonly mounts: readonly string[];
  /** True if it starts after a resource that may mount anything, such as a script. */
  readonly mayGetMounts: boolean;
  /** True if it uses a disk that DRBD mirrors. */
  readonly usesDrbd: boolean;
  /** For an address with a provider, this is the number of such addresses in the cluster. */
  readonly routedCount?: number;
}

/** Finds out one fact about the host. All resources that ask for the same `key` share the work. */
export interface Probe<Fact> {
  readonly key: string;
  /**
   * When it is repeated. `regularly`: twice a minute. `network`: when a link or an address changes.
   * `if-unready`: twice a minute while a resource that asks for it is not ready. The last is for
   * probes that run a program. Their keys contain the stamps of the files that they depend on, and
   * few of them run at a time. `announced`: when the {@link HostInspector} announces a change.
   */
  readonly repeat: "regularly" | "network" | "if-unready" | "announced";
  /** Must call `done` once, with plain data. */
  run(done: (fact: Fact) => void, known: Fact | undefined): void;
}

/** One pass over one resource's needs. */
export interface Inspection {
  readonly subject: Subject;
  /** This node's name. */
  readonly node: string;
  /** For probes only. */
  readonly ports: InspectionPorts;
  ask<Fact>(probe: Probe<Fact>): Fact | undefined;
  lacks(obstacle: Obstacle): void;
  /** Notes that readiness cannot be known; `why` is a phrase that follows the node's name. */
  doubts(why: string): void;
}

/** Replaces the inspection of some kinds on one host, which runs them in its own way. */
export interface HostInspector {
  /** Returns false to leave the resource to its kind. */
  inspect(host: Inspection): boolean;
  /** Registers who is told when the fact of an `announced` probe may have changed. */
  onChange(listener: () => void): void;
}

/** What a node has found out about a resource that it does not know to be ready. */
export interface Finding {
  readonly obstacles: readonly Obstacle[];
  /** Set only if there is no obstacle. */
  readonly doubt: string | null;
}

export const UNCHECKED: Finding = { obstacles: [], doubt: NOT_CHECKED };
