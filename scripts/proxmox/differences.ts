/**
 * The accepted differences from Proxmox VE's own storages. Each has a row in
 * docs/reference/proxmox-storage.md.
 *
 * @module
 */

export interface AcceptedDifference {
  /** The first cell of its row. */
  readonly topic: string;
  /** The steps that may be refused, as `KIND: COMMAND`, and the error's words that the row quotes. */
  readonly refusal?: { readonly steps: RegExp; readonly text: string };
}

/** `judge.ts` overlooks those without a refusal. */
export const ACCEPTED_DIFFERENCES: readonly AcceptedDifference[] = [
  { topic: "cache mode" },
  { topic: "size" },
  { topic: "Move Storage" },
  {
    topic: "live migration outside HA",
    refusal: { steps: /^vm migrate-outside-ha:/, text: "Only a guest in HA can migrate live" },
  },
  {
    topic: "a snapshot that one host lacks",
    refusal: { steps: /^\w+ (rollback|clone-snapshot).*alone\d/, text: "is only on" },
  },
];

export function findAcceptedRefusal(step: string, output: string): AcceptedDifference | undefined {
  return ACCEPTED_DIFFERENCES.find(({ refusal }) =>
    refusal?.steps.test(step) && output.includes(refusal.text)
  );
}
