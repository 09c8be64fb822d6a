/** The accepted differences from Proxmox VE's own storages. Each has a row in docs/proxmox-storage.md. @module */

export interface AcceptedDifference {
  /** The first cell of its row. */
  readonly topic: string;
  /** The kinds of command that may be refused, and the words of the error, which the row quotes. */
  readonly refusal?: { readonly kinds: RegExp; readonly text: string };
}

/** `judge.ts` overlooks those without a refusal. */
export const ACCEPTED_DIFFERENCES: readonly AcceptedDifference[] = [
  { topic: "cache mode" },
  { topic: "size" },
  {
    topic: "live migration outside HA",
    refusal: { kinds: /^vm migrate-outside-ha$/, text: "Only a guest in HA can migrate live" },
  },
];

export function findAcceptedRefusal(kind: string, output: string): AcceptedDifference | undefined {
  return ACCEPTED_DIFFERENCES.find(({ refusal }) =>
    refusal?.kinds.test(kind) && output.includes(refusal.text)
  );
}
