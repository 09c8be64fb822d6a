/** What the findings of a database's inspection mean for its verdict. Pure. @module */
import { databaseResource } from "../base/cluster/replicated_database.ts";
import { FINDING_KINDS } from "../base/requirements/record.ts";
import { firstOf } from "../base/text/first_of.ts";
import { shellWord } from "../base/text/shell_word.ts";
import type { Gap } from "../ha/mod.ts";
import type { Overview } from "./view.ts";

/** Maximum number of findings that a reason names. */
const NAMED_MAX = 3;

/** Says why a database would not be the same on `standby`; null if it would. */
export function findRequirementGap(
  { databases }: Pick<Overview, "databases">,
  id: string,
  standby: string,
): Gap | null {
  const database = databases?.find(({ name }) => id === databaseResource(name));
  if (database?.findings === undefined) return null;
  const open = database.findings.filter(({ kind, node, waived }) =>
    !waived && kind !== "advice" &&
    (node === null || node === standby || (kind === "doubt" && node === database.writer))
  ).sort((a, b) => FINDING_KINDS.indexOf(a.kind) - FINDING_KINDS.indexOf(b.kind));
  const [first] = open;
  if (first === undefined) return null;
  if (first.kind === "doubt") {
    return { cause: "uninspected", reason: first.what, remedy: first.remedy, isUnknown: true };
  }
  const waive = `pentad database waive ${database.name} ${shellWord(first.key)}`;
  return {
    cause: first.kind === "lack" ? "requirement" : "unreplicated",
    reason: firstOf(open.map(({ what }) => what), NAMED_MAX, "; "),
    remedy: `${first.remedy}; or accept that with ${waive}`,
    // The database would run there all the same, so its host may still be drained.
    isSudden: true,
  };
}
