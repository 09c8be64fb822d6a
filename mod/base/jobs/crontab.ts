/** Reads a file of /etc/cron.d, and keeps cron from running it. Pure. @module */
import { parseCronTimes } from "./cron_times.ts";

const LINES_MAX = 32;
/** Nobody else spells the path like this, so the line is recognized even without its comment. */
const GUARD = [
  "# pentad runs these jobs where their service runs (pentad job list), so cron must not:\n",
  "SHELL=/bin/./true\n",
];
const VARIABLE = /^([A-Za-z_]\w*)\s*=\s*(.*)$/s;
const ENTRY = /^(@\w+|(?:\S+\s+){4}\S+)\s+(\w[\w.@-]*\$?)\s+(\S.*)$/s;
/** A package that ships a timer too makes its cron job do nothing under systemd. */
export const YIELDS_TO_TIMER =
  /! +-[de] \/run\/systemd\/system\b|-[de] \/run\/systemd\/system[ \]]*\|\|/;

export interface CronLine {
  readonly times: string;
  readonly user: string;
  readonly command: string;
  readonly input: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** `fault` names the first line that is left out. It quotes nothing, as lines may hold passwords. */
export function parseCrontab(text: string): { lines: CronLine[]; fault: string | null } {
  const [lines, faults]: [CronLine[], string[]] = [[], []];
  const environment: Record<string, string> = {};
  for (const [at, line] of text.split(/\r\n?|\n/).map((each) => each.trim()).entries()) {
    if (/^(#|$)/.test(line) || isGuard(line)) continue;
    const [, name, value = ""] = VARIABLE.exec(line) ?? [];
    const [, fields = "", user = "", rest = ""] = ENTRY.exec(line) ?? [];
    const times = fields.replace(/\s+/g, " ");
    const refuse = (why: string) => faults.push(`line ${at + 1} ${why}`);
    if (/[\0\uFFFD]/.test(line)) refuse("is not UTF-8");
    else if (name !== undefined) environment[name] = unquote(value);
    else if (times === "@reboot") refuse("has @reboot, which belongs in a file of the host's own");
    else if (parseCronTimes(times) === null) {
      refuse("lacks five valid time fields, a user or a command");
    } else if (lines.length === LINES_MAX) refuse(`exceeds the limit of ${LINES_MAX} commands`);
    else lines.push({ times, user, ...splitInput(rest), environment: { ...environment } });
  }
  return { lines, fault: faults[0] ?? null };
}

/** Debian's cron drops trailing blanks even inside quotes. */
function unquote(value: string): string {
  return value.replace(/^(["'])(.*)\1$/, "$2").trimEnd();
}

/** The first bare `%` begins the standard input, and each further one is a line break. */
function splitInput(text: string): Pick<CronLine, "command" | "input"> {
  const [command = "", ...rest] = text
    .replace(/\\.|%/g, (found) => found === "%" ? "\n" : found === "\\%" ? "%" : found).split("\n");
  return {
    command: command.replaceAll("\\\\", "\\"),
    input: rest.join("\n").replace(/[^\n]$/, "$&\n"),
  };
}

/** The file stays where people and packages edit it, and a line that they add is covered at once. */
export function addGuard(text: string): string {
  const guard = GUARD.join("");
  return guard + removeGuard(text).replace(/^[ \t]*["']?SHELL["']?[ \t]*=[^\n]*\n/gm, `$&${guard}`);
}

export function removeGuard(text: string): string {
  return text.split(/(?<=\n)/).filter((line) => !isGuard(line)).join("");
}

function isGuard(line: string): boolean {
  return GUARD.includes(`${line.trim()}\n`);
}
