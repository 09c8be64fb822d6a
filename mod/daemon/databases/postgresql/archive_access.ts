/**
 * A file server knows users by their numbers, and Debian may give `postgres` a different one on each
 * host. So a WAL archive that works on the writer may refuse the standby, which would only show after
 * a takeover, as a `pg_wal` that grows. The follower therefore tries the archive beforehand.
 *
 * @module
 */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { BoundedResult } from "../../../host/linux/system/command.ts";

/** Runs a program as the server's user. */
export type RunAsOwner = (command: readonly string[]) => Promise<BoundedResult>;

/** Matches the directories in a command such as `cp %p /mnt/wal/%f`. */
export const ARCHIVE_FOLDERS = /(?<=[\s>"'])\/[\w./-]+(?=\/%f)/g;

/** Returns a finding for each directory of an `archive_command` that this host has, but may not write to. */
export async function tryArchive(command: string, run: RunAsOwner): Promise<Requirement[]> {
  if (/\bssh\b/.test(command)) return [];
  const folders = [
    ...command.match(ARCHIVE_FOLDERS) ?? [],
    ...await findRepositories(command, run),
  ];

  const found: Requirement[] = [];
  for (const folder of new Set(folders)) {
    if ((await run(["test", "-w", folder])).code === 0) continue;
    const owner = await run(["stat", "--dereference", "--format=%u", folder]);
    if (owner.code !== 0) continue;
    const id = owner.out.trim();
    found.push({
      kind: "unreplicated",
      key: `archive-access:${folder}`,
      what: `the standby may not write to the WAL archive "${folder}" of the user ID ${id}, ` +
        "so pg_wal would grow after a takeover",
      remedy: "give the server's user the same ID on both hosts, or let the file server treat " +
        `both as one (NFS: all_squash,anonuid=${id})`,
    });
  }
  return found;
}

/** Asks pgBackRest for its directories. A path in a bucket or on another host means nothing here. */
async function findRepositories(command: string, run: RunAsOwner): Promise<readonly string[]> {
  const [program = "", ...words] = splitWords(command) ?? [];
  if (!/(^|\/)pgbackrest$/.test(program)) return [];

  const verbAt = words.indexOf("archive-push");
  const options = words.filter((word, at) =>
    at < verbAt || /^--(stanza|config|repo)\S*=/.test(word)
  );
  const ask = async (option: string) =>
    parseCurrent((await run([program, ...options, "help", "archive-push", option])).out);
  const paths = await ask("repo-path");
  const types = await ask("repo-type");
  const hosts = await ask("repo-host");
  const isLocal = (repo: string) =>
    !hosts.has(repo) && ["posix", "cifs"].includes(types.get(repo) ?? "posix");
  return [...paths].filter(([repo]) => isLocal(repo)).map(([, path]) => path);
}

/** Returns an option's value for each repository. Older versions print only that of the first. */
function parseCurrent(help: string): ReadonlyMap<string, string> {
  const [, only, several = ""] = /^current:(?: (.+)|((?:\n +repo\d+: .+)+))/m.exec(help) ?? [];
  if (only !== undefined) return new Map([["repo1", only]]);
  const lines = several.matchAll(/(repo\d+): (.+)/g);
  return new Map(lines.map(([, repo = "", value = ""]) => [repo, value]));
}
