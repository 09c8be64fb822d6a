/** Jobs that do not follow their service, and hosts that could not run one that does. Pure. @module */
import { adviseCourse } from "../requirements/course.ts";
import { findMentions } from "../requirements/mentions.ts";
import { isPackagePath, isWithin } from "../requirements/places.ts";
import type { Finding, Requirement } from "../requirements/requirement.ts";
import { firstOf } from "../text/first_of.ts";
import { shellWord } from "../text/shell_word.ts";
import { adviseFollowing, nameJob } from "./source.ts";

/** By a unit or a directory of the service, the programs that work on it. */
const CLIENTS = [
  [
    /^postgresql\b/,
    "psql|pg_dump|pg_dumpall|pg_basebackup|pg_backupcluster|pgbackrest|vacuumdb|reindexdb",
  ],
  [
    /^(mariadb|mysql)\b/,
    "mysql|mysqldump|mysqlcheck|mariadb|mariadb-(?:dump|check|backup)|mariabackup",
  ],
  [/^(redis|valkey)\b/, "redis-cli|valkey-cli"],
  [/^\/etc\/letsencrypt$/, "certbot"],
] as const;
const REMOTE = /\s(-h\s*|--host[= ])(?!localhost|127\.|::1)\w/;
const NAMED_MAX = 3;

/** What tells the jobs of a service from others. */
export interface JobOwner {
  readonly name: string;
  readonly units: readonly string[];
  readonly directories: readonly string[];
  /** The jobs that followed it until `unprotect`. */
  readonly formerJobs?: readonly string[];
}

/** What one host has of a job that follows its service. */
export interface HostJob {
  /** What it uses on this host, and when each of those files was edited. */
  readonly needs: readonly Requirement[];
  readonly editedAt: Readonly<Record<string, number>>;
  /** What this host lacks of the others' needs. */
  readonly lacks: readonly Finding[];
  readonly fault: string | null;
  /** True if the host ran it by itself before. */
  readonly wasEnabled: boolean;
  readonly hasSkippedUpdate?: boolean;
}

/** `commands` are those of a job and its scripts. Returns why it belongs to the service, if it does. */
export function findEvidence(
  commands: string,
  { units, directories }: JobOwner,
): { readonly verb: "calls" | "uses"; readonly object: string } | null {
  const local = commands.split("\n").filter((line) => !REMOTE.test(line)).join("\n");
  for (const [sign, programs] of CLIENTS) {
    if (![...units, ...directories].some((each) => sign.test(each))) continue;
    const [, object] =
      new RegExp(`(?:^|[\\s;&|("'\`]|bin/)(${programs})(?![\\w./:@-])`).exec(local) ?? [];
    if (object !== undefined) return { verb: "calls", object };
  }
  const { paths } = findMentions(commands);
  const object = directories.find((each) => paths.some((path) => isWithin(path, each)));
  return object === undefined ? null : { verb: "uses", object };
}

export function reportStray(source: string, evidence: string, service: string): Finding {
  return {
    key: source,
    what: `the job ${source} ${evidence}, but does not follow ${service} to another host`,
    remedy: `${adviseFollowing(source, service)}; or accept that with pentad protect ${service} ` +
      `--waive ${shellWord(source)}`,
  };
}

/** Names a version that dpkg has withheld. Only the administrator knows if the file has edits to keep. */
export function reportSkippedUpdate(source: string, node: string): Finding {
  const shipped = `${source}.dpkg-dist`;
  return {
    key: shipped,
    what: `on ${node}, the job ${nameJob(source)} lacks its package's update, ${shipped}`,
    remedy: `on ${node}, run cp ${shipped} ${source}; or, to keep edits of yours, merge the two ` +
      "and delete the first",
  };
}

/** The newest edit counts, on whichever host it was made. */
export function dropNewer(
  shortfalls: readonly Finding[],
  own: HostJob["editedAt"],
  other: HostJob["editedAt"],
): Finding[] {
  return shortfalls.filter(({ key }) => (own[key] ?? 0) <= (other[key] ?? 0))
    .map(({ key, what, remedy }) => ({ key, what, remedy }));
}

/** Says why a host could not run a job, in at most one finding. */
export function reportUnready(
  source: string,
  node: string,
  { lacks, fault }: Pick<HostJob, "lacks" | "fault">,
): Finding[] {
  const faults = fault === null ? [] : [{ key: source, what: fault, remedy: "correct that" }];
  // Until the hosts have the same scripts, each may name other programs.
  const own = lacks.filter(({ key }) => !isPackagePath(key));
  const named = [own, lacks, faults].find(({ length }) => length > 0) ?? [];
  const why = firstOf(named.map(({ what }) => what), NAMED_MAX, "; ");
  return named.slice(0, 1).map(({ key }) => ({
    key,
    what: `${node} is not ready for the job ${nameJob(source)}: ${why}`,
    remedy: `on ${node}, ${adviseCourse(named, null)}`,
  }));
}
