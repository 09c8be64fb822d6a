/** Finds the files that a job needs, and the jobs of this host that belong to a service. @module */
import { parseCrontab, removeGuard, YIELDS_TO_TIMER } from "../../../base/jobs/crontab.ts";
import {
  findEvidence,
  type HostJob,
  type JobOwner,
  reportStray,
} from "../../../base/jobs/findings.ts";
import { classifySource } from "../../../base/jobs/source.ts";
import { needAccount } from "../../../base/requirements/compare.ts";
import type { Usage } from "../../../base/requirements/inspector_calls.ts";
import { findMentions } from "../../../base/requirements/mentions.ts";
import {
  isHarmless,
  isPackagePath,
  isWithin,
  MOUNTS_FOLDER,
} from "../../../base/requirements/places.ts";
import type { Finding } from "../../../base/requirements/requirement.ts";
import { listFolder, offThread } from "../fs/off_thread.ts";
import { systemdRuns } from "../system/systemd.ts";
import { hasUser, type JobDefinition, listCommands, readJob, showJobUnits } from "./definition.ts";
import { isHeld, locateTimerDropIn } from "./triggers.ts";
import { secretsOfProgram } from "../../../base/text/secrets.ts";
import { openPath } from "../fs/resolver.ts";
import { readJobText } from "./job_files.ts";
import { findJobPackage } from "./job_packages.ts";
import { SERVICE_GUARD } from "./service_guard.ts";

const CRON_FOLDERS = ["d", "hourly", "daily", "weekly", "monthly", "yearly"].map((each) =>
  `/etc/cron.${each}`
);
const CRONTABS = "/var/spool/cron/crontabs";
const PROGRAM_FOLDERS = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];
/** Other places hold what jobs write, often on a file server that may hang. */
const PROGRAM_PLACES = /^\/(etc|usr|s?bin|lib|opt|root|home|srv)\//;
const COMMAND_WORD = /(?:^|[;&|(]|\bexec )[ \t]*([a-z][\w.-]*)(?=\s|$)/gm;
/** Any other file that a job names is taken for its output. */
const INPUT = /^\/(etc|usr\/local)\/|\/\.|\.(cfg|cnf|conf|env|ini|toml|ya?ml|pem|crt|key)$/;
const OUTPUT = /(>|\b(touch|tee|flock)( +-\S+)* ) *["']?\/\S+/g;
const FILES_MAX = 100;

/** A job that this host starts by itself. */
export interface LocalJob {
  readonly source: string;
  readonly file: string;
  /** Includes those of its scripts. */
  readonly commands: string;
  readonly users: readonly string[];
  /** Returns the commands together with the scripts of packages that they call. */
  readAllScripts(): Promise<string>;
}

/** Lists what a job uses, outside of the directories that are `moving` with a service. */
export async function listJobUsage(
  source: string,
  { files, entries, ...job }: JobDefinition,
  moving: readonly string[],
): Promise<Usage & Pick<HostJob, "editedAt">> {
  const commands = await addScripts(job.commands, moving);
  const needs = entries.map(({ user }) => needAccount("user", user, ""));
  const editedAt: Record<string, number> = {};
  for (const path of new Set([...files, ...listNamedPaths(commands.replace(OUTPUT, ""))])) {
    if (path === locateTimerDropIn(source) || SERVICE_GUARD.test(path)) continue;
    const info = await statOwnFile(path, moving);
    if (!info?.isFile) continue;
    if (!files.includes(path) && !isProgram(path, info) && !INPUT.test(path)) continue;
    needs.push({ kind: "file", path, usedBy: source });
    if (!isPackagePath(path) && !isHarmless(path)) editedAt[path] = Number(info.mtime);
  }
  return { needs, commands, editedAt };
}

/** Returns the secrets in a job's files and scripts, which it may print without their names. */
export async function listJobSecrets(
  source: string,
  moving: readonly string[],
): Promise<readonly string[]> {
  const { files, commands } = await readJob(source);
  const texts = [await addScripts(commands, moving)];
  for (const path of files) {
    if (await statOwnFile(path, moving)) texts.push(await readJobText(path));
  }
  return secretsOfProgram({ command: texts.join("\n").split(/\r?\n/), environment: {} });
}

export async function reviewJobs(owner: JobOwner, added: readonly string[]) {
  const faults = await Promise.all(added.map((source) => readJob(source).then(findJobFault)));
  const strays = await findStrays(await listLocalJobs(owner.directories), owner);
  return { faults: faults.filter((fault) => fault !== null), strays };
}

export async function findJobFault({ fault, entries }: JobDefinition): Promise<string | null> {
  for (const user of new Set(entries.map((each) => each.user))) {
    if (!await hasUser(user)) return `the user ${user} is missing`;
  }
  return fault;
}

export async function listLocalJobs(moving: readonly string[]): Promise<LocalJob[]> {
  const list = async (folder: string) =>
    (await listFolder(folder).catch(() => [])).sort().slice(0, FILES_MAX).map((name) =>
      `${folder}/${name}`
    );
  const files = ["/etc/crontab", ...await list(CRONTABS)];
  for (const folder of CRON_FOLDERS) {
    for (const path of await list(folder)) {
      if (classifySource(path) !== null && !await isHeld(path)) files.push(path);
    }
  }
  const jobs: Omit<LocalJob, "readAllScripts">[] = [];
  for (const file of files) {
    const text = await readJobText(file);
    const users = parseCrontab(text).lines.map(({ user }) => user);
    jobs.push({ source: file, file, users, commands: await addScripts(text, moving) });
  }
  const timers = systemdRuns() ? await showJobUnits("--state=active", "*.timer") : [];
  const services = await showJobUnits(...timers.flatMap((timer) => timer("Unit")));
  for (const timer of timers) {
    const service = services.find((each) => each("Id")[0] === timer("Unit")[0]);
    const commands = await addScripts(service ? listCommands(service) : "", moving);
    const users = service?.("User").filter(Boolean) ?? [];
    jobs.push({ source: timer("Id").join(), file: timer("FragmentPath").join(), users, commands });
  }
  return jobs.sort((a, b) => a.source < b.source ? -1 : 1).map((job) => ({
    ...job,
    readAllScripts: () => addScripts(job.commands, moving, isPackagePath),
  }));
}

export async function findStrays(jobs: readonly LocalJob[], owner: JobOwner): Promise<Finding[]> {
  const findings = [];
  for (const job of jobs) {
    const reason = await explainStray(job, owner);
    if (reason !== null) findings.push(reportStray(job.source, reason, owner.name));
  }
  return findings;
}

/** Returns why a job belongs to the service; null if it does not. */
async function explainStray(job: LocalJob, owner: JobOwner): Promise<string | null> {
  const shipper = await findJobPackage(job.source);
  const isPackaged = shipper !== null || isPackagePath(job.file);
  const evidence = findEvidence(job.commands, owner);
  if (evidence !== null && (evidence.verb === "calls" || !isPackaged)) {
    return `${evidence.verb} ${evidence.object}`;
  }
  if (owner.formerJobs?.includes(job.source)) return "was part of an earlier protection";

  // Another package's housekeeping is on every host, and works on whatever that host has.
  if (isPackaged && job.users.every((user) => user === "root")) {
    const own = await Promise.all(owner.units.map(findJobPackage));
    if (shipper === null || !own.includes(shipper)) return null;
  }

  // The scripts of packages name settings and clients for many reasons, so only data counts.
  const directories = owner.directories.filter((each) => !isWithin(each, "/etc"));
  const use = findEvidence(await job.readAllScripts(), { ...owner, units: [], directories });
  return use && `${use.verb} ${use.object}`;
}

/** Returns true if dpkg has left a different version beside a file of /etc/cron.d. */
export async function hasSkippedUpdate(source: string): Promise<boolean> {
  if (classifySource(source) !== "table") return false;
  const shipped = await readJobText(`${source}.dpkg-dist`);
  return shipped !== "" && shipped !== removeGuard(await readJobText(source));
}

/** Adds the scripts that the commands call, by default the administrator's, and drops what never runs. */
async function addScripts(
  commands: string,
  moving: readonly string[],
  isWanted = (path: string) => !isPackagePath(path),
): Promise<string> {
  const texts = [commands];
  for (const path of listNamedPaths(commands).filter(isWanted)) {
    const info = await statOwnFile(path, moving);
    if (info?.isFile && isProgram(path, info)) texts.push(await readJobText(path));
  }
  return texts.join("\n").split("\n").filter((line) =>
    !/^\s*#/.test(line) && !YIELDS_TO_TIMER.test(line)
  ).join("\n");
}

function listNamedPaths(commands: string): string[] {
  const words = new Set(commands.matchAll(COMMAND_WORD).map(([, word]) => word));
  const programs = [...words].slice(0, FILES_MAX).flatMap((word) =>
    PROGRAM_FOLDERS.map((folder) => `${folder}/${word}`)
  );
  return [...findMentions(commands).paths, ...programs];
}

function isProgram(path: string, { mode }: Deno.FileInfo): boolean {
  return ((mode ?? 0) & 0o111) !== 0 || /^\/etc\/cron\.|\.(sh|py|pl|php|rb)$/.test(path);
}

/** An unmount kills each process with a file open there, and this daemon itself serves /etc/pve. */
async function statOwnFile(path: string, moving: readonly string[]): Promise<Deno.FileInfo | null> {
  const isShared = (file: string) =>
    [...moving, MOUNTS_FOLDER, "/etc/pve"].some((each) => isWithin(file, each));
  if (!PROGRAM_PLACES.test(path) || isShared(path)) return null;
  const real = await offThread(path, Deno.realPath).catch(() => null);
  if (real === null || isShared(real)) return null;
  return await offThread(path, async () => {
    using file = await openPath(path);
    return file.info;
  }).catch(() => null);
}
