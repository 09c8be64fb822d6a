/** Jobs that do not follow their service, and hosts that could not run one that does. Pure. @module */
import { findMentions } from "../requirements/mentions.ts";
import { isWithin } from "../requirements/places.ts";
import type { Finding } from "../requirements/requirement.ts";
import { firstOf } from "../text/first_of.ts";
import { formatFetch } from "../requirements/remedies.ts";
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

/** An empty digest means that the file only has to exist. */
export type JobFiles = Readonly<
  Record<string, { readonly digest: string; readonly editedAt: number }>
>;

/** What one host has of a job that follows its service. */
export interface HostJob {
  readonly files: JobFiles;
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

/** The newest edit counts, on whichever host it was made. There is at most one finding per host. */
export function compareHosts(
  source: string,
  hosts: ReadonlyMap<string, HostJob>,
  isWaived: (path: string) => boolean,
): Finding[] {
  const copies = [...hosts]
    .flatMap(([node, { files }]) =>
      Object.entries(files).map(([path, file]) => ({ node, path, ...file }))
    )
    .filter(({ path }) => !isWaived(path)).sort((a, b) => b.editedAt - a.editedAt);
  const newest = copies.filter((each) => each === copies.find(({ path }) => path === each.path));
  // Until the hosts have the same scripts, each may name other programs.
  const outdated = newest.filter(({ path, digest }) =>
    copies.some((each) => each.path === path && each.digest !== digest)
  );
  return [...hosts].flatMap(([node, { files, fault }]) => {
    const lead = `${node} is not ready for the job ${nameJob(source)}`;
    const all = (outdated.length > 0 ? outdated : newest)
      .filter(({ path, digest }) => files[path]?.digest !== digest);
    const own = all.filter(({ path }) => !isPackagePath(path));
    const wanted = own.some(({ digest }) => digest !== "")
      ? own.filter(({ digest }) => digest !== "")
      : all;
    const [first] = wanted;
    if (first === undefined) {
      return fault === null
        ? []
        : [{ key: source, what: `${lead}: ${fault}`, remedy: `correct that on ${node}` }];
    }
    const paths = wanted.filter((each) => each.node === first.node).map(({ path }) => path).sort();
    const state = outdated.length > 0 ? "has an older" : "lacks";
    const what = `${lead}: it ${state} ${firstOf(paths, NAMED_MAX)}`;
    return [{ key: first.path, what, remedy: `on ${node}, ${adviseFetching(paths, first.node)}` }];
  });
}

function adviseFetching(paths: readonly string[], node: string): string {
  const packaged = paths.find(isPackagePath);
  if (packaged !== undefined) return `install the package that has ${packaged} on ${node}`;
  const reload = paths.some((path) => path.includes("/systemd/"))
    ? " && systemctl daemon-reload"
    : "";
  return `run ${formatFetch(node, paths)}${reload}`;
}

export function isPackagePath(path: string): boolean {
  return /^\/(usr\/(?!local\/)|s?bin\/|lib\/)/.test(path);
}
