/** Reads what a job runs on this host, and when. @module */
import { createHash } from "node:crypto";
import { findCronTime } from "../../../base/jobs/cron_times.ts";
import { type CronLine, parseCrontab } from "../../../base/jobs/crontab.ts";
import { formatCronScript, formatUnitScript } from "../../../base/jobs/run_script.ts";
import type { JobEntry } from "../../../base/jobs/runs.ts";
import { classifySource, nameRunPrefix } from "../../../base/jobs/source.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { stripFileName } from "../../../base/requirements/places.ts";
import {
  filesOf,
  parseProperties,
  type Shown,
} from "../../../base/requirements/unit_properties.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { offThread } from "../fs/off_thread.ts";
import { resultOf } from "../system/command.ts";
import { readCronFile, readJobText } from "./job_files.ts";
import { JOB_PREFIX, type ResourceId, resourceId } from "../../../base/id.ts";

/** A timer has one entry, with this key. */
export const TIMER_KEY = "timer";
const BOUNDS = { limitMs: 60_000, bytesMax: 1024 ** 2, env: { LC_ALL: "C" } } as const;
const PROPERTIES =
  "--property=Id,LoadState,Unit,TimersCalendar,TimersMonotonic,RandomizedDelayUSec," +
  "FixedRandomDelay,RemainAfterExit,User,FragmentPath,DropInPaths,EnvironmentFiles,WorkingDirectory," +
  "ExecStartPre,ExecStart,ExecStartPost";
const SPAN_S: Readonly<Record<string, number>> = {
  s: 1,
  min: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
  month: 2_629_800,
  y: 31_557_600,
};
/** These are the ways in which scripts refer to their own file. */
const OWN_PATH = /\$\{?0|BASH_SOURCE|__file__|argv\[0\]|PROGRAM_NAME/i;
/** Comments, and uses of only a part of that path, start nothing. */
const HARMLESS_USES = /^\s*#.*|\b(?:base|dir)name[ "-]+\S+|\$\{0[#%]/gm;
/** Mounts an executable copy over the script `$0`, and runs that. /run may be mounted noexec. */
const RUN_AS_EXECUTABLE = 'copy=$(mktemp -p /run); cp -p "$0" "$copy"; chmod a+x "$copy"; ' +
  'mount --bind "$copy" "$0"; mount -o remount,bind,exec "$0"; rm "$copy"; exec "$0"';

export interface EntryDefinition extends Pick<JobEntry, "key" | "schedule"> {
  /** Prints the result of the run. */
  readonly script: string;
  readonly user: string;
  /** The units that the script starts. */
  readonly units: readonly string[];
  /** The first due time after the entry's claim; Infinity if there is none. */
  findDue(entry: JobEntry, zone: string): Promise<number>;
}

export interface JobDefinition {
  readonly entries: readonly EntryDefinition[];
  readonly fault: string | null;
  /** The files that define it. */
  readonly files: readonly string[];
  readonly commands: string;
}

export async function readJob(source: string): Promise<JobDefinition> {
  try {
    return await (classifySource(source) === "timer" ? readTimer(source) : readCronJob(source));
  } catch (error) {
    return { entries: [], fault: messageOf(error), files: [], commands: "" };
  }
}

async function readCronJob(path: string): Promise<JobDefinition> {
  const text = new TextDecoder().decode((await readCronFile(path))?.bytes);
  if (text === "") throw new Error(`${path} is missing or empty`);

  const isTable = classifySource(path) === "table";
  const { lines, fault } = isTable
    ? parseCrontab(text)
    : { lines: [await describeScript(path, text)], fault: null };
  const entries = lines.map((line, at): EntryDefinition => {
    const { times, user, command } = line;
    const twins = lines.slice(0, at).filter((each) => each.command === command).length;
    return {
      key: hashText(`${twins} ${command}`).slice(0, 8),
      schedule: times,
      script: formatCronScript(isTable ? line : allowSelfCall(line, path, text)),
      user,
      units: [],
      findDue: ({ claimedUntil }, zone) =>
        Promise.try(() => findCronTime(times, claimedUntil, zone) ?? Infinity),
    };
  });
  const commands = lines.map(({ command }) => command).join("\n");
  return { entries, fault: fault && `in ${path}, ${fault}`, files: [path], commands };
}

/** The script is not executable while it follows a service, so its interpreter is called. */
async function describeScript(path: string, text: string): Promise<CronLine> {
  const [, interpreter, argument] = /^#![ \t]*(\S+)[ \t]*(.*)/.exec(text) ?? [];
  if (interpreter === undefined || (await offThread(path, Deno.lstat)).isSymlink) {
    throw new Error(`${path} is a link, or lacks #!; call it from a file in /etc/cron.d instead`);
  }
  const folder = stripFileName(path);
  const { lines } = parseCrontab(await readJobText("/etc/crontab"));
  const { times = folder.replace("/etc/cron.", "@"), environment = {} } =
    lines.find(({ command }) => command.includes(folder)) ?? {};
  const words = [interpreter, ...argument ? [argument.trim()] : [], path].map(shellWord);
  return { times, environment, user: "root", command: `cd / && ${words.join(" ")}`, input: "" };
}

/**
 * Lets a script that may call itself, as under flock(1), see its file as executable, while cron does
 * not. That takes a mount namespace, which would hide the mounts that other scripts make for the host.
 */
function allowSelfCall(line: CronLine, path: string, text: string): CronLine {
  const code = text.replace(HARMLESS_USES, "");
  if (!OWN_PATH.test(code) && !code.includes(path)) return line;
  const words = ["unshare", "--mount", "--propagation=slave", "sh", "-ec", RUN_AS_EXECUTABLE, path];
  return { ...line, command: `cd / && ${words.map(shellWord).join(" ")}` };
}

async function readTimer(name: string): Promise<JobDefinition> {
  const timer = await loadUnit(name);
  const [unit = ""] = timer("Unit");
  const service = await loadUnit(unit);
  if (!service("RemainAfterExit").includes("no")) {
    throw new Error(`${unit} is no service that ends`);
  }
  const rules = [...timer("TimersCalendar"), ...timer("TimersMonotonic")]
    .flatMap((each) => /^\{ (On(?:Calendar|Unit\w+)=.*) ; next_elapse/.exec(each)?.[1] ?? [])
    .sort();
  if (rules.length === 0) {
    throw new Error(`${name} has none of OnCalendar=, OnUnitActiveSec= and OnUnitInactiveSec=`);
  }
  const entry: EntryDefinition = {
    key: TIMER_KEY,
    schedule: rules.join(", ").replaceAll("OnCalendar=", "").replaceAll("USec=", "Sec="),
    script: formatUnitScript(unit),
    user: "root",
    units: [unit],
    async findDue(entry, zone) {
      const due = Math.min(
        ...await Promise.all(rules.map((rule) => findTimerTime(rule, entry, zone))),
      );
      // Every host draws the same delay, so moves and restarts cannot keep putting a run off.
      const seed = `${name} ${timer("FixedRandomDelay").includes("yes") || entry.claimedUntil}`;
      const share = parseInt(hashText(seed).slice(0, 8), 16) / 2 ** 32;
      return due + Math.floor(share * parseSpanMs(timer("RandomizedDelayUSec").join()));
    },
  };
  const files = [timer, service].flatMap(filesOf);
  return { entries: [entry], fault: null, files, commands: listCommands(service) };
}

/** `rule` is a setting as systemd shows it, such as `OnUnitActiveUSec=5min`. */
export async function findTimerTime(
  rule: string,
  { claimedUntil, last }: JobEntry,
  zone: string,
): Promise<number> {
  const [name, value = ""] = rule.split("=");
  if (name !== "OnCalendar") {
    const runMs = name === "OnUnitInactiveUSec" && last ? last.endedAt - last.startedAt : 0;
    return claimedUntil + Math.max(0, runMs) + Math.max(1000, parseSpanMs(value));
  }
  // In the repeated hour of autumn, systemd may answer with a time in its first pass.
  for (const base of [claimedUntil, claimedUntil + 3_600_000]) {
    const from = `--base-time=@${Math.floor(base / 1000)}`;
    const out = await runTool(
      "env",
      `TZ=${zone}`,
      "systemd-analyze",
      "calendar",
      from,
      "--",
      value,
    );
    const [, day, time] = /(?:elapse|UTC\)): \w+ (\S+) (\S+) (?:UTC|GMT)$/m.exec(out) ?? [];
    const due = Date.parse(`${day}T${time}Z`);
    if (due > claimedUntil) return due;
  }
  return Infinity;
}

function parseSpanMs(text: string): number {
  return text.matchAll(/([\d.]+)([a-z]+)/g)
    .reduce((sum, [, count, unit = ""]) => sum + 1000 * Number(count) * (SPAN_S[unit] ?? 0), 0);
}

export function listCommands(service: Shown): string {
  const lines = ["ExecStartPre", "ExecStart", "ExecStartPost"].flatMap(service)
    .flatMap((each) => /argv\[\]=(.*) ; ignore_errors=/.exec(each)?.[1] ?? []);
  return [...lines, ...service("WorkingDirectory")].join("\n");
}

async function loadUnit(name: string): Promise<Shown> {
  const [unit] = await showJobUnits(name);
  if (unit?.("LoadState").includes("loaded")) return unit;
  throw new Error(`systemd cannot load ${name} (${unit?.("LoadState")})`);
}

export async function showJobUnits(...words: readonly string[]): Promise<Shown[]> {
  const out = words.length === 0 ? "" : await runTool("systemctl", "show", PROPERTIES, ...words);
  return out.split("\n\n").filter(Boolean).map((block) => parseProperties(block.split("\n")));
}

/** The runtime's own answer is that of its start. */
export async function readTimeZone(): Promise<string> {
  const link = await offThread("/etc/localtime", Deno.readLink).catch(() => "");
  return /zoneinfo\/(?:posix\/|right\/)?(.+)/.exec(link)?.[1] ?? Temporal.Now.timeZoneId();
}

/** Returns a program's output; throws if it fails. */
export async function runTool(...command: readonly string[]): Promise<string> {
  const { code, out, err } = await resultOf(command, BOUNDS);
  if (code === 0) return out;
  throw new Error(err.trim() || `${command[0]} exited with ${code}`);
}

/** Returns true if this host knows the user. */
export async function hasUser(user: string): Promise<boolean> {
  return user === "root" || await runTool("id", "--", user).then(() => true, () => false);
}

function hashText(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}

/** Returns the ID of the cleanup record of an entry's runs. */
export function identifyRun(source: string, { key }: Pick<JobEntry, "key">): ResourceId {
  const digest = hashText(`${source} ${key}`).slice(0, 8);
  return resourceId(`${JOB_PREFIX}${nameRunPrefix(source)}-${digest}`);
}

/** Returns the name of the transient unit of such a run. */
export function nameRunUnit(id: ResourceId): string {
  return `pentad-${id.replace(":", "-")}.service`;
}
