/** pentad's rules in pg_hba.conf. Pure. @module */
import {
  DAEMON_ACCOUNT,
  REPLICATION_ACCOUNT,
  REPLICATION_RULE,
  RULE_MARK,
} from "../../../base/postgresql/accounts.ts";

const DAEMON_RULES = [
  `local all,replication ${DAEMON_ACCOUNT.role} scram-sha-256 ${RULE_MARK}`,
  `host all,replication ${DAEMON_ACCOUNT.role} all reject ${RULE_MARK}`,
];

/**
 * Returns the file with pentad's rules above all others that could match its roles. A file in which
 * they are stays as it is. So does a rule for the followers that an administrator has narrowed.
 */
export function restoreRules(text: string): string {
  const lines = text.split("\n");
  const isFor = (line: string, role: string) => parseUsers(line).includes(role);
  const isMarked = (line: string) => line.trimEnd().endsWith(RULE_MARK);
  const forFollowers = lines.filter((line) => isFor(line, REPLICATION_ACCOUNT.role));
  const own = [
    ...forFollowers.length === 0 ? [REPLICATION_RULE] : forFollowers.filter(isMarked),
    ...DAEMON_RULES,
  ];
  const firstBroad = lines.findIndex(mayMatchAnyone);
  const above = (firstBroad < 0 ? lines : lines.slice(0, firstBroad)).map((line) => line.trimEnd());
  if (own.every((rule) => above.includes(rule.trimEnd()))) return text;
  const isOwn = (line: string) =>
    own.includes(line) || (isMarked(line) && isFor(line, DAEMON_ACCOUNT.role));
  return [...own, ...lines.filter((line) => !isOwn(line))].join("\n");
}

function parseUsers(line: string): readonly string[] {
  const rule = line.replace(/"[^"]*"/g, (name) => name.replace(/["\s#,]/g, "")).replace(/#.*/, "");
  return rule.trim().replace(/,\s+/g, ",").split(/\s+/)[2]?.split(",") ?? [];
}

/** Included files, continued lines, lists in files and patterns are not looked into. */
function mayMatchAnyone(line: string): boolean {
  return /^\s*include|\\\r?$/.test(line) ||
    parseUsers(line).some((user) => /^(all$|[@/])/.test(user));
}
