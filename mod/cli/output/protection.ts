/** Shows the verdict on the resources, and the witness on which it often depends. Pure. @module */
import { isThere, protectionText } from "../../explain/mod.ts";
import type { ProtectionSummary, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { type Printer, safeText } from "./print.ts";

/** The column headers for {@link witnessRows}. */
export const WITNESS_HEAD: readonly string[] = ["WITNESS", "STATE", "VOTE", "REACHED BY"];

/** Formats the answer with which `pentad status` begins. */
export function answerLine(print: Printer, protection: ProtectionSummary): string {
  const { summary, remedy, unprotected } = protection;
  const fix = remedy === "" ? "" : print.hint(`   fix: ${safeText(remedy)}`);
  const grade = unprotected > 0 ? "warn" : protection.protected ? "good" : "none";
  return print.paint(safeText(summary) + fix, grade);
}

/** Sums up whether the voters that are there reach the witness. */
export function witnessState({ witness, nodes }: StatusDocument): "online" | "degraded" | "down" {
  const reached = witness?.reached_by ?? [];
  if (reached.length === 0) return "down";
  const voters = nodes.filter(({ vote, state }) => vote > 0 && isThere(state));
  return voters.every(({ name }) => reached.includes(name)) ? "online" : "degraded";
}

/** The table cells of the witness; no row if there is none. */
export function witnessRows(print: Printer, status: StatusDocument): string[][] {
  if (status.witness === undefined) return [];
  const { places, votes, held, reached_by: nodes } = status.witness;
  const vote = held ? `held by ${status.node?.name}` : votes ? "yes" : "no";
  const place = safeText(places.join(" ")) || "–";
  return [[place, print.state(witnessState(status)), vote, nodes.join(" ") || "–"]];
}

/** The rows of `ha show` that give the verdict; none for an older daemon. */
export function protectionRows({ protection, readiness = [] }: ResourceStatus): string[][] {
  if (protection === undefined) return [];
  const { reason, remedy, obstacles = [] } = protection;
  const others = obstacles.filter((each) => !reason.includes(each.reason));
  // The verdict leaves out the resource's own node, and says nothing about a stopped resource.
  const rest = readiness.filter(({ node, state }) =>
    state === "not-ready" && obstacles.every((each) => each.node !== node)
  );
  return [
    ["protection", protectionText(protection)],
    ...remedy === "" ? [] : [["fix", remedy]],
    ...others.map((each) => ["not ready", `${each.reason}; ${each.remedy}`]),
    ...rest.map((each) => ["not ready", `${each.reason} on ${each.node}; ${each.remedy}`]),
  ].map((row) => row.map(safeText));
}

/** Names what the proof of this node's death rests on. */
export function describeWatchdog({ watchdog, watchdog_proof: proof }: StatusDocument): string {
  // The kernel's software watchdog identifies itself as "Software Watchdog", but users know it by
  // its module name, softdog.
  if (watchdog === "Software Watchdog") return "softdog (software)";
  if (proof === undefined) return watchdog;
  if (proof.basis === "softdog") return `softdog, with ${watchdog} beside it`;
  return `${watchdog} (${proof.basis === "measured" ? "measured" : "not measured"})`;
}
