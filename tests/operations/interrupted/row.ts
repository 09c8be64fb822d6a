/** One row of the table of interrupted operations. */
import type { FakeNode } from "../../api/fakes/fake_node.ts";

export interface Row {
  /** The name of the operation in `OPERATIONS`. */
  readonly kind: string;
  /** Distinguishes several rows of one kind. */
  readonly variant?: string;
  readonly request: readonly [
    method: string,
    path: string,
    body?: Readonly<Record<string, unknown>>,
  ];
  /** Sets up the tree and the status. */
  prepare?(node: FakeNode): void;
  /** Plays the manager and the nodes' workers; must be safe to call at any time. */
  react?(node: FakeNode): void;
  /** What else must end as before or as after, besides the files, mode, profile and maintenance. */
  observe?(node: FakeNode): unknown;
  /** True if the operation has steps on each host, so that a node that dies must return. */
  readonly needsBothNodes?: true;
  /** The problem with which the operation is undone even if nobody interrupts it. */
  readonly refusal?: string;
  /** The problem with which it gives up instead, always leaving the same part of its work. */
  readonly failure?: string;
}
