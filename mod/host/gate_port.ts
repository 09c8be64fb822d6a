/** The gates that drop a resource's packets after a deadline; see `mod/ha/gate/DESIGN.md`. @module */
import type { ResourceId } from "../base/id.ts";
import type { Instant } from "../base/time.ts";

/** The host's links through which a resource sends. */
export interface GateLinks {
  readonly names: RegExp;
  /** True if another program connects them, and removes their filters when it does. */
  readonly areForeign?: true;
}

/** `mended`: a link was connected already, and has got the gate only now. */
export type GateCoverage = "complete" | "mended" | { readonly failure: string };

/** One resource's gate. It outlives the daemon for as long as a link has it. */
export interface NetworkGate {
  /** The number by which another process attaches it. */
  readonly program: number;
  /** The time from which it drops every packet. */
  deadline: Instant;
  /** Attaches it to each of these links that lacks it. */
  cover(links: GateLinks): GateCoverage;
  /** Gives it up. The links that have it keep it, with its last deadline. */
  release(): void;
}

/** All calls return at once. */
export interface GatePort {
  /** Returns the gates that earlier daemons have left. */
  inherit(): ReadonlyMap<ResourceId, NetworkGate>;
  /** Forgets their gates that have gone. Until then, no other program connects such a resource. */
  forgetLost(): void;
  /** Returns a new gate that no link has yet, or why this host cannot have one. */
  create(id: ResourceId, links: GateLinks, deadline: Instant): NetworkGate | string;
  /** True if the resource has a gate, and its deadline has passed. */
  isClosed(id: ResourceId): boolean;
  /** Returns the mount points of this host below a directory. */
  listMountsBelow(folder: string): readonly string[];
}
