/** `database waive`: the owner accepts a finding, so that it no longer counts. Pure. @module */
import * as z from "zod";
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  ENTRIES_MAX,
  listFindings,
  matchesWaiver,
  parseRequirements,
  printRequirements,
  requirementsPath,
} from "../../base/requirements/record.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { operation } from "../operation.ts";
import { databaseName } from "./definition.ts";
import { databaseIn } from "./stored.ts";

const NAMED_MAX = 8;

export const DATABASE_WAIVE = operation({
  name: "database waive",
  method: "POST",
  path: "/v1/databases/{name}/waive",
  summary: "Accepts a finding, such as a table that a move would empty",
  input: () => ({
    name: databaseName(),
    key: z.string().min(1).max(400).meta({
      description: "The finding's key; with * at its end, all keys that begin like it",
    }),
    revoke: z.boolean().default(false).meta({ description: "Let the finding count again" }),
  }),
  result: () => z.strictObject({ waived: z.array(z.string()) }),
  problems: ["ha.no-database", "ha.cannot-waive"],
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  begin({ name, key, revoke }, { files, note }) {
    const nodes = Object.keys(databaseIn(files, name).checks);
    const path = requirementsPath(databaseResource(name));
    const record = parseRequirements(files.read(path));
    if (record === null) {
      throw new ProblemError(
        "ha.cannot-waive",
        `a later version has written ${path}; upgrade this node`,
      );
    }
    const findings = listFindings(record, nodes);
    const matching = findings.filter((each) => matchesWaiver(each.key, key));
    if (!record.waived.includes(key) && (revoke || matching.length === 0)) {
      const keys = revoke ? record.waived : findings.map((each) => each.key);
      const others = keys.length === 0 ? "" : `, only ${firstOf(keys, NAMED_MAX)}`;
      const noun = revoke ? "waiver" : "finding";
      throw new ProblemError("ha.cannot-waive", `the database has no ${noun} "${key}"${others}`);
    }
    const waived = [...record.waived.filter((each) => each !== key), ...revoke ? [] : [key]].sort();
    if (waived.length > ENTRIES_MAX) {
      const why = `a database has at most ${ENTRIES_MAX} waivers; combine some with KEY*`;
      throw new ProblemError("ha.cannot-waive", why);
    }
    files.write(path, printRequirements({ ...record, waived }));
    const named = firstOf(matching.map(({ what }) => what), NAMED_MAX, "; ");
    if (matching.length > 0) note(`${revoke ? "no longer accepted" : "accepted"}: ${named}`);
    return { result: { waived }, did: `${revoke ? "no longer waiving" : "waiving"} ${key}` };
  },
});
