/**
 * The line protocol between daemon and keeper on the node's Unix socket. The daemon sends `TAG VERB
 * ARGUMENT…`, the keeper answers `TAG ok WORD…` or `TAG no WHY…`, in any order.
 *
 * | verb | arguments |
 * |---|---|
 * | `hello` | protocol number; the answer has the keeper's pid, start time, `told` or `fresh`, and lease end |
 * | `guard` | end of the node's lease, time of sending (both in ms of CLOCK_BOOTTIME) |
 * | `kill-all` | none; answered when nothing is left |
 * | `plan` | none: the file with the plan for a pause has changed |
 * | `pause-all` | none; answered when nothing is left but what that plan has frozen |
 * | `resume` | none: thaw what is paused |
 * | `drop` | resource: kill its paused service, and leave the others paused |
 * | `attend` | none: the daemon still watches over the pause |
 * | `abandon` | minor number of a replicated disk whose blocked requests are to fail |
 * | `unblock` | minor numbers of the disks for which a kill waits, its targets (as a query string) |
 * | `add` | resource: it is about to be started |
 * | `main` | resource, pid, start time: it was started |
 * | `made` | resource: what it holds besides processes, such as an address, exists now |
 * | `gone` | resource: it was stopped, or was not started after all |
 * | `arm` | watchdog timeout in ms, time of sending, pid and start time of the daemon |
 * | `pet` | time of sending: a keepalive for the watchdog |
 * | `disarm` | none |
 * | `mount` | pid and start time of the daemon, where it mounts the tree (percent-encoded) |
 *
 * A daemon that knows network gates adds the word `gates` to its `hello`, and such a keeper repeats it.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import { type Instant, instant, type Millis } from "../../../base/time.ts";
import type { FreezeTarget } from "../../ports.ts";
import type { ProcessName } from "../process/proc.ts";

/**
 * Version of this protocol. A keeper outlives its daemon, so an upgraded daemon may encounter an
 * older keeper.
 */
export const KEEPER_PROTOCOL = 3;
/** The version before the verbs of a pause, which both sides still speak. */
export const FORMER_PROTOCOL = 2;
/** The tag of the line that the keeper sends unasked, when a pause has begun or is ending. */
export const NOTICE_TAG = 0;
/**
 * Maximum length of a line, in both directions: a mount point of 4096 bytes is three times as long
 * when it is percent-encoded.
 */
export const KEEPER_LINE_MAX = 16_384;

/**
 * The argument that starts the program as a keeper. The run directory follows it, and then the file
 * with the first lease, which a keeper of an older version ignores.
 */
export const KEEPER_ARGUMENT = "keeper";
/** A keeper prints this once it is listening; any other output explains why it could not start. */
export const KEEPER_READY = "ready";

/** A request from the daemon to the keeper; the module comment describes each verb. */
export type KeeperRequest =
  | { readonly verb: "hello"; readonly protocol: number; readonly knowsGates?: true }
  | { readonly verb: "guard"; readonly until: Instant; readonly sentAt: Instant }
  | { readonly verb: "kill-all" | "disarm" | "plan" | "pause-all" | "resume" | "attend" }
  | { readonly verb: "abandon"; readonly minor: number }
  | {
    readonly verb: "unblock";
    readonly minors: readonly number[];
    readonly targets: ReadonlyMap<ResourceId, FreezeTarget>;
  }
  | { readonly verb: "add" | "made" | "gone" | "drop"; readonly id: ResourceId }
  | { readonly verb: "main"; readonly id: ResourceId; readonly main: ProcessName }
  | {
    readonly verb: "arm";
    readonly timeoutMs: Millis;
    readonly sentAt: Instant;
    readonly daemon: ProcessName;
  }
  | { readonly verb: "pet"; readonly sentAt: Instant }
  | { readonly verb: "mount"; readonly daemon: ProcessName; readonly target: string };

/** Formats a request, without the tag and the newline. */
export function printAsk(ask: KeeperRequest): string {
  switch (ask.verb) {
    case "hello":
      return `hello ${ask.protocol}${ask.knowsGates ? " gates" : ""}`;
    case "guard":
      return `guard ${ask.until} ${ask.sentAt}`;
    case "add":
    case "made":
    case "gone":
    case "drop":
      return `${ask.verb} ${ask.id}`;
    case "main":
      return `main ${ask.id} ${ask.main.pid} ${ask.main.start}`;
    case "arm":
      return `arm ${ask.timeoutMs} ${ask.sentAt} ${ask.daemon.pid} ${ask.daemon.start}`;
    case "abandon":
      return `abandon ${ask.minor}`;
    case "unblock": {
      const targets = [...ask.targets].map(([id, target]) => [id, printTarget(target)]);
      return `unblock ${ask.minors.join(",")} ${new URLSearchParams(targets)}`;
    }
    case "pet":
      return `pet ${ask.sentAt}`;
    case "mount":
      return `mount ${ask.daemon.pid} ${ask.daemon.start} ${encodeURIComponent(ask.target)}`;
    default:
      return ask.verb;
  }
}

/** False if the request is so long that the keeper would close the connection. */
export function fitsOnLine(ask: KeeperRequest): boolean {
  return `${Number.MAX_SAFE_INTEGER} ${printAsk(ask)}`.length <= KEEPER_LINE_MAX;
}

function printTarget(target: FreezeTarget): string {
  if (target.by === "unit") return `unit:${target.unit}`;
  return target.by === "containers" ? `containers:${target.filter}` : target.by;
}

/** Parses a line from the daemon; null if it is invalid. */
export function parseAsk(
  line: string,
): { readonly tag: number; readonly ask: KeeperRequest } | null {
  const [tag, verb, ...words] = line.split(" ");
  const number = whole(tag);
  const ask = number === null ? null : parseWords(verb ?? "", words);
  return number === null || ask === null ? null : { tag: number, ask };
}

function parseWords(verb: string, words: readonly string[]): KeeperRequest | null {
  const [first = "", second, third, fourth, fifth] = words;
  if (fifth !== undefined) return null;
  switch (verb) {
    case "hello": {
      const protocol = whole(first);
      if (protocol === null) return null;
      return second === "gates" ? { verb, protocol, knowsGates: true } : { verb, protocol };
    }
    case "guard": {
      const [until, sentAt] = [time(first), time(second)];
      return until === null || sentAt === null ? null : { verb, until, sentAt };
    }
    case "kill-all":
    case "disarm":
    case "plan":
    case "pause-all":
    case "resume":
    case "attend":
      return { verb };
    case "abandon": {
      const minor = whole(first);
      return minor === null ? null : { verb, minor };
    }
    case "unblock":
      return second === undefined ? null : parseUnblock(first, second);
    case "add":
    case "made":
    case "gone":
    case "drop":
      return isResourceId(first) ? { verb, id: first } : null;
    case "main": {
      const main = nameOf(second, third);
      return isResourceId(first) && main !== null ? { verb, id: first, main } : null;
    }
    case "arm": {
      const [timeoutMs, sentAt, daemon] = [whole(first), time(second), nameOf(third, fourth)];
      const wrong = timeoutMs === null || sentAt === null || daemon === null;
      return wrong ? null : { verb, timeoutMs, sentAt, daemon };
    }
    case "pet": {
      const sentAt = time(first);
      return sentAt === null ? null : { verb, sentAt };
    }
    case "mount": {
      const [daemon, target] = [nameOf(first, second), plain(third)];
      return daemon === null || target === null ? null : { verb, daemon, target };
    }
    default:
      return null;
  }
}

function parseUnblock(numbers: string, query: string): KeeperRequest | null {
  const minors = numbers.split(",").map(whole);
  if (!minors.every((minor) => minor !== null)) return null;

  const targets = new Map<ResourceId, FreezeTarget>();
  for (const [id, text] of new URLSearchParams(query)) {
    const target = parseTarget(text);
    if (!isResourceId(id) || target === null) return null;
    targets.set(id, target);
  }
  return { verb: "unblock", minors, targets };
}

function parseTarget(text: string): FreezeTarget | null {
  if (text === "nothing" || text === "processes") return { by: text };
  const [, by, name = ""] = /^(\w+):(.+)$/.exec(text) ?? [];
  if (by === "unit") return { by, unit: name };
  return by === "containers" ? { by, filter: name } : null;
}

function plain(word: string | undefined): string | null {
  try {
    return word === undefined ? null : decodeURIComponent(word);
  } catch {
    return null;
  }
}

/** Splits a stream of bytes into lines; a line that is too long closes the connection. */
export class LineReader {
  readonly #decoder = new TextDecoder();
  #rest = "";

  /** Returns the lines that are now complete; null if one is too long. */
  push(bytes: Uint8Array): string[] | null {
    const lines = (this.#rest + this.#decoder.decode(bytes, { stream: true })).split("\n");
    this.#rest = lines.pop() ?? "";
    const long = [this.#rest, ...lines].some((line) => line.length > KEEPER_LINE_MAX);
    return long ? null : lines;
  }
}

function whole(word: string | undefined): number | null {
  return word !== undefined && /^\d{1,15}$/.test(word) ? Number(word) : null;
}

/**
 * Parses an instant, which may be infinite: `Infinity` means never, `-Infinity` long ago.
 * Long fractions are accepted, because JavaScript prints up to 17 significant digits.
 */
function time(word: string | undefined): Instant | null {
  const fine = word !== undefined && /^-?(?:Infinity|\d{1,15}(?:\.\d{1,20})?)$/.test(word);
  return fine ? instant(Number(word)) : null;
}

function nameOf(pid: string | undefined, start: string | undefined): ProcessName | null {
  const [a, b] = [whole(pid), whole(start)];
  return a === null || b === null || a < 2 ? null : { pid: a, start: b };
}
