/**
 * Translates the command lines of Proxmox VE's `ha-manager` and `pvecm` (ha-manager(1), pvecm(1)) into
 * pentad's own. Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { isGuestId } from "../../ha/kinds.ts";
import type { ProxmoxProgram } from "./programs.ts";

/**
 * The options of a command: each maps to a pentad option, or to a function that translates its
 * value.
 */
type Options = Readonly<Record<string, string | ((value: string) => readonly string[])>>;

/**
 * The rest of a command line after the command name: the arguments, and the options with their
 * values.
 */
interface Given {
  readonly rest: readonly string[];
  readonly words: readonly string[];
}

function nothing(): readonly string[] {
  return [];
}

const GROUPS =
  "pentad uses rules instead of groups: run pentad ha rules add node-affinity NAME --resources ID,ID " +
  "--nodes NODE:PRIORITY,NODE";

/** The options that reset each property to its default, for `ha-manager set --delete`. */
const DEFAULTS: Readonly<Record<string, readonly string[]>> = {
  comment: ["--comment", ""],
  failback: ["--failback", "1"],
  max_relocate: ["--max-relocate", "1"],
  max_restart: ["--max-restart", "1"],
  state: ["--state", "started"],
};

const RESOURCE: Options = {
  comment: "--comment",
  failback: (value) => ["--failback", switchWord(value)],
  max_relocate: "--max-relocate",
  max_restart: "--max-restart",
  state: (value) => ["--state", value === "enabled" ? "started" : value],
  type: nothing,
  digest: nothing,
  group: () => refuse(GROUPS),
  "auto-rebalance": (value) => ["--auto-rebalance", switchWord(value)],
  delete: (value) =>
    value.split(/[,;\s]+/).flatMap((key) =>
      DEFAULTS[key] ?? (key === "group" ? [] : refuse(`there is no property "${key}" to delete`))
    ),
};

const RULE: Options = {
  affinity: "--affinity",
  comment: "--comment",
  disable: (value) => ["--disable", switchWord(value)],
  nodes: "--nodes",
  resources: "--resources",
  strict: (value) => ["--strict", switchWord(value)],
  digest: nothing,
};

/**
 * Translates a Proxmox VE command line into pentad arguments. Commands that only print a report
 * keep their names, because pentad prints those reports in Proxmox VE's format. Throws
 * `cli.no-counterpart` with pentad's alternative if there is no such command.
 */
export function translated(program: ProxmoxProgram, words: readonly string[]): readonly string[] {
  const { own: [command = "help", ...rest], global } = separated(words);
  const known = program === "pvecm" ? PVECM : HA_MANAGER;
  const translate = Object.hasOwn(known, command) ? known[command] : undefined;
  if (translate === undefined) {
    const why = `${program} has no command "${command}"; the commands are: ${
      Object.keys(known).join(", ")
    }`;
    throw new ProblemError("cli.usage", why);
  }
  return [...translate(rest), ...global];
}

/** pentad's global options, valid with any command; each maps to true if it takes a value. */
const GLOBAL: Readonly<Record<string, boolean>> = {
  ...{ "--socket": true, "--data": true, "--api": true, "--output": true, "-o": true },
  ...{ "--wait": true, "--json": false, "--quiet": false, "-q": false },
};

function separated(words: readonly string[]): {
  readonly own: readonly string[];
  readonly global: readonly string[];
} {
  const [own, global] = [[], []] as [string[], string[]];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? "";
    const hasValue = Object.hasOwn(GLOBAL, word) ? GLOBAL[word] : undefined;
    if (hasValue === undefined) own.push(word);
    else global.push(word, ...(hasValue ? [words[++at] ?? ""] : []));
  }
  return { own, global };
}

type Translation = (words: readonly string[]) => readonly string[];

const HA_MANAGER: Readonly<Record<string, Translation>> = {
  status: (words) => ["ha-manager", "status", ...given(words, { verbose: nothing }).words],
  config: (words) => ["ha-manager", "config", ...given(words, { type: "--type" }).words],
  groupconfig: () => ["ha-manager", "groupconfig"],
  add: (words) => changed("add", words),
  set: (words) => changed("set", words),
  remove: (words) => {
    const { rest } = given(words, { purge: nothing });
    const id = resourceIn(rest, "remove <sid>");
    return [isGuestId(id) ? "ha-manager" : "ha", "remove", id];
  },
  migrate: (words) => moved("migrate", words),
  relocate: (words) => moved("relocate", words),
  "crm-command": ([command = "", ...rest]) => crmCommand(command, rest),
  rules: ([command = "list", ...rest]) => ruleCommand(command, rest),
  groupadd: () => refuse(GROUPS),
  groupset: () => refuse(GROUPS),
  groupremove: () => refuse(`${GROUPS}; to remove one, run pentad ha rules remove NAME`),
  help: () => ["ha-manager", "--help"],
};

const PVECM: Readonly<Record<string, Translation>> = {
  status: () => ["pvecm", "status"],
  nodes: () => ["pvecm", "nodes"],
  create: (words) => {
    const { rest: [name] } = given(words, { votes: onlyOne("votes"), nodeid: nothing });
    return ["init", name ?? usage("create <clustername>")];
  },
  add: (words) => {
    const { rest: [host] } = given(words, {
      ...{ use_ssh: nothing, votes: onlyOne("votes"), nodeid: nothing },
      fingerprint: () =>
        refuse(
          "pentad joins over SSH, and --fingerprint refers to the SSH key: run pentad join HOST",
        ),
    });
    return ["join", host ?? usage("add <hostname>")];
  },
  delnode: ([node]) => ["config", "member", "remove", node ?? usage("delnode <node>")],
  qdevice: ([command]) => {
    if (command === "remove") return ["storage", "witness", "remove"];
    return refuse(
      "the third vote is a witness: on the third host, run pentad witness install and pentad " +
        "witness ticket; then, on a node, run pentad witness set TICKET",
    );
  },
  expected: () =>
    refuse(
      "the required votes are derived from the membership; if the other nodes will never " +
        "come back, run pentad config force-single",
    ),
  updatecerts: () => ["pvecm", "updatecerts"],
  keygen: () =>
    refuse("pentad generates the cluster key itself; to replace it, run pentad join renew-key"),
  addnode: () => refuse("to add a node, run pentad join HOST on that node"),
  apiver: () => refuse("pentad does not need a join API version; see pentad version"),
  mtunnel: () => refuse("a migration opens its own connection: run pentad ha migrate ID NODE"),
  help: () => ["pvecm", "--help"],
};

function crmCommand(command: string, rest: readonly string[]): readonly string[] {
  const [first = "", second] = rest;
  switch (command) {
    case "migrate":
    case "relocate":
      return moved(command, rest);
    case "stop": {
      const words = ["ha", "stop", resourceIn(rest, "crm-command stop <sid> <timeout>")];
      return Number(second) > 0 ? [...words, "--wait", String(second)] : words;
    }
    case "node-maintenance":
      if (!["enable", "disable"].includes(first) || second === undefined) {
        return usage("crm-command node-maintenance enable|disable <node>");
      }
      return ["node", "maintenance", second, first === "enable" ? "on" : "off"];
    case "arm-ha":
      return ["ha", "arm"];
    case "disarm-ha":
      return ["ha", "disarm"];
    default:
      return usage("crm-command migrate|relocate|stop|node-maintenance|arm-ha|disarm-ha");
  }
}

function ruleCommand(command: string, words: readonly string[]): readonly string[] {
  const { rest, words: options } = given(words, RULE);
  const [kind = "", name] = rest;
  switch (command) {
    case "list":
      return ["ha", "rules", "list"];
    case "config":
      return ["ha-manager", "rules"];
    case "add":
      return ["ha", "rules", "add", kind, name ?? usage("rules add <type> <rule>"), ...options];
    case "set":
      return ["ha", "rules", "set", name ?? usage("rules set <type> <rule>"), ...options];
    case "remove":
      return ["ha", "rules", "remove", kind || usage("rules remove <rule>")];
    default:
      return usage("rules list|config|add|set|remove");
  }
}

function changed(command: "add" | "set", words: readonly string[]): readonly string[] {
  const { rest, words: options } = given(words, RESOURCE);
  return ["ha", command, resourceIn(rest, `${command} <sid>`), ...options];
}

function moved(command: "migrate" | "relocate", words: readonly string[]): readonly string[] {
  const [, node] = words;
  const id = resourceIn(words, `${command} <sid> <node>`);
  return ["ha", command, id, node ?? usage(`${command} <sid> <node>`)];
}

/** Returns the resource ID in the first argument. As in Proxmox VE, `100` stands for `vm:100`. */
function resourceIn([id]: readonly string[], form: string): string {
  if (id === undefined) return usage(form);
  return /^\d+$/.test(id) ? `vm:${id}` : id;
}

/** Separates options from arguments, in every form that Getopt::Long accepts. */
function given(words: readonly string[], options: Options): Given {
  const [rest, found] = [[], []] as [string[], string[]];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? "";
    const [, key = "", , inline] = /^--?([a-z][\w-]*)(=(.*))?$/s.exec(word) ?? [];
    if (key === "") {
      rest.push(word);
      continue;
    }
    const option = Object.hasOwn(options, key) ? options[key] : undefined;
    if (option === undefined) {
      throw new ProblemError(
        "cli.usage",
        `"${word}" is not a known option; the options are: ${
          Object.keys(options).map((each) => `--${each}`).join(", ")
        }`,
      );
    }
    const next = words[at + 1];
    const hasValue = inline === undefined && next !== undefined && !/^--?[a-z]/.test(next) &&
      !SWITCHES.has(key);
    if (hasValue) at++;
    const value = inline ?? (hasValue ? next : "1");
    found.push(...typeof option === "string" ? [option, value] : option(value));
  }
  return { rest, words: found };
}

/** Boolean options: the word after one of these can be an argument rather than its value. */
const SWITCHES: ReadonlySet<string> = new Set(["verbose", "purge", "use_ssh"]);

function switchWord(value: string): string {
  return ["0", "no", "off", "false"].includes(value.toLowerCase()) ? "0" : "1";
}

function onlyOne(what: string): (value: string) => readonly string[] {
  return (value) => value === "1" ? [] : refuse(`every node has one vote, so --${what} must be 1`);
}

function refuse(why: string): never {
  throw new ProblemError("cli.no-counterpart", why);
}

function usage(form: string): never {
  throw new ProblemError("cli.usage", `expected this syntax: ${form}`);
}
