/** Resource groups, as presented by the API. @module */
import { groupId, groupsIn, readRules, RULES_FILE, type SectionFiles } from "../ha/mod.ts";
import type { GroupMembers } from "../node/view.ts";

const KNOWN = new WeakMap<SectionFiles, readonly GroupMembers[]>();

/** Returns the groups that the files define; they are read once for each version of the files. */
export function groupsOf(files: SectionFiles): readonly GroupMembers[] {
  const known = KNOWN.get(files) ??
    groupsIn(readRules(files.textOf(RULES_FILE), files.recordIn(RULES_FILE)).rules)
      .map(({ name, members }) => ({ id: groupId(name), members }));
  KNOWN.set(files, known);
  return known;
}
