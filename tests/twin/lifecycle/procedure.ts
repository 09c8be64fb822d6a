/**
 * A procedure is a step that involves pentad or the hosts: a stage in a service's life, a fault, or
 * a story's own step. It only acts. Before and after it, the run asks the oracle.
 *
 * @module
 */
import type { Bed, Node } from "../bed/bed.ts";
import type { Observer, Twin } from "../twin.ts";

export interface Scene {
  readonly bed: Bed;
  readonly observer: Observer;
  /** The Debian package under test. */
  readonly deb: string;
  readonly twins: readonly Twin[];
  /** The service that the step has drawn. The roles are its own; another one's may be reversed. */
  readonly chosen: Twin;
  readonly active: Node;
  readonly standby: Node;
  /** What the plan has drawn for the step, as in `cut-in-return:7`; 0 if nothing. */
  readonly number: number;
  /** Takes the steps that the plan has put into this one, as in `power-cut+unprotect@nginx`. */
  meanwhile(): Promise<void>;
}

export interface Procedure {
  /** It concerns only the chosen service, beside the steps of others. Without `@SERVICE`, each takes it. */
  readonly isPerService?: boolean;
  /** No write may fail because of it. */
  readonly isSeamless?: boolean;
  /** It restarts one server too, or gives up a host, so all caveats are remedied first. */
  readonly endsCaveats?: boolean;
  /** It changes the active host, which is when most differences show. */
  readonly isTakeover?: boolean;
  /** It takes the active host without notice, so an edit of the last seconds may be lost. */
  readonly isSudden?: boolean;
  /** The generator may put other steps into it. */
  readonly canLast?: boolean;
  /** The generator draws a number up to this one for it. */
  readonly highestNumber?: number;
  /** The bed gets restic and a server for its repositories. */
  readonly needsBackupServer?: boolean;
  run(scene: Scene): Promise<void>;
}
