/** Prints what applying a file changes, and what that means for the running resources. @module */
import type { ApplyResult, Change, Effect, SectionName } from "../../api/cluster_file/format.ts";
import type { Grade, Printer } from "../output/print.ts";

const NOUNS: Readonly<Record<SectionName, string>> = {
  services: "service",
  disks: "disk",
  scheduled_copies: "scheduled copy",
  databases: "database",
  resources: "resource",
  groups: "group",
  rules: "rule",
  checks: "check",
  fence_devices: "fence device",
  notifications: "notification",
  drills: "drill",
  heartbeat: "heartbeat",
};
const ACTIONS: Readonly<Record<Change["action"], readonly [sign: string, Grade, done: string]>> = {
  add: ["+", "good", "added"],
  change: ["~", "warn", "changed"],
  remove: ["-", "bad", "removed"],
};
const EFFECTS: Readonly<Record<Effect["effect"], string>> = {
  stop: "stops",
  move: "may move",
  restart: "may restart",
  "needs-restart": "needs a restart",
  start: "starts",
};
const UNLISTED_SHOWN = 10;

export function printDifference(print: Printer, { changes, effects }: ApplyResult): void {
  const lines = changes.flatMap(({ section, name, action, fields }) => {
    const [sign, grade] = ACTIONS[action];
    const header = print.paint(`${sign} ${NOUNS[section]} ${name}`, grade);
    return [header, ...fields.map((field) => `    ${field.name}: ${valuesOf(field, action)}`)];
  });
  if (effects.length > 0) lines.push("");
  for (const { resource, effect, why } of effects) {
    lines.push(`${print.paint(`! ${resource} ${EFFECTS[effect]}`, "warn")}: ${why}`);
  }
  if (lines.length > 0) print.line(lines.join("\n"));
}

export function printSummary(print: Printer, result: ApplyResult, isDryRun: boolean): void {
  const { changes, unlisted } = result;
  const names = unlisted.slice(0, UNLISTED_SHOWN).map((each) =>
    `${NOUNS[each.section]} ${each.name}`
  );
  const more = unlisted.length > names.length ? ` and ${unlisted.length - names.length} more` : "";
  if (names.length > 0) {
    print.note(`not in the file, and kept without --prune: ${names.join(", ")}${more}`);
  }
  const counts = Object.entries(ACTIONS).flatMap(([action, [, , done]]) => {
    const { length } = changes.filter((change) => change.action === action);
    return length === 0 ? [] : [isDryRun ? `${length} to ${action}` : `${length} ${done}`];
  });
  if (counts.length === 0) print.note("nothing to change");
  else if (result.abridged) print.note("applied");
  else print.note(`${counts.join(", ")}${isDryRun ? "; nothing has been changed" : ""}`);
}

function valuesOf({ before, after }: Change["fields"][number], action: Change["action"]): string {
  return action === "add" ? after ?? "" : `${before ?? "(none)"} → ${after ?? "(none)"}`;
}
