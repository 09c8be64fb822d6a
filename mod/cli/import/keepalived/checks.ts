/**
 * Imports the checks of keepalived. With keepalived, the checked service runs on every host, and
 * only the virtual IP address moves, so pentad does not manage the service itself. Instead, each
 * check becomes a dummy resource that runs on the same node as the address and fails when the check
 * fails.
 *
 * @module
 */
import { shellWord } from "../../../base/text/shell_word.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { Statement } from "./conf.ts";
import { type PlanWriter, ruleName } from "../plan.ts";

/** The command of a dummy resource: it does nothing but keep running. */
const WAITS = "sleep infinity";
/**
 * Maps each keyword that enables checks in a VRRP instance, such as `track_script`, to the type of
 * block in which those checks are defined.
 */
const DEFINITIONS: Readonly<Record<string, string>> = {
  track_script: "vrrp_script",
  track_process: "vrrp_track_process",
};

/** Adds a resource for each check of a VRRP instance; returns the IDs. */
export function checksOf(
  writer: PlanWriter,
  { statement, statements, name }: {
    readonly statement: Statement;
    readonly statements: readonly Statement[];
    readonly name: string;
  },
): readonly string[] {
  const tracked = statement.children.flatMap(({ words: [kind = ""], children }) => {
    const definition = DEFINITIONS[kind];
    return definition === undefined ? [] : children.map((each) => ({ definition, each }));
  });
  return tracked.flatMap(({ definition, each: { place, words: [check = ""] } }) => {
    const found = `${name}: ${definition} ${check}`;
    const block = statements.find(({ words }) => words[0] === definition && words[1] === check);
    const value = (key: string) => block?.children.find(({ words }) => words[0] === key)?.words;
    const command = definition === "vrrp_script"
      ? commandOf(value("script")?.slice(1) ?? [])
      : `pidof ${value("process")?.slice(1).map(shellWord).join(" ") ?? ""}`.trim();
    if (block === undefined || command === "") {
      writer.tell(place, found, "none", "there is no such check");
      return [];
    }
    const id = `exec:${ruleName(`${name}-${check}`)}`;
    const [interval, timeout] = [value("interval")?.[1], value("timeout")?.[1]];
    const isWritten = writer.resource(place, found, {
      ...{ id, node: null },
      properties: {
        ...{ command: WAITS, monitor: command, max_restart: "0" },
        monitor_interval: wholeSeconds(interval ?? "1"),
        ...(timeout !== undefined && { monitor_timeout: wholeSeconds(timeout) }),
        failure_threshold: value("fall")?.[1] ?? "1",
      },
    }, "the address moves if the check fails");
    return isWritten ? [id] : [];
  });
}

/**
 * Converts a keepalived `script` value to a command, wrapping it in `sh -c` if it uses shell
 * syntax.
 */
function commandOf(words: readonly string[]): string {
  const [text = "", ...rest] = words;
  const line = rest.length === 0 ? text : words.map(shellWord).join(" ");
  const isPlain = splitWords(line) !== null && !/[|&;<>$`*?()]/.test(line);
  return isPlain || line === "" ? line : `sh -c ${shellWord(shellText(line))}`;
}

/**
 * Runs the script with bash if it uses `/dev/tcp/HOST/PORT`, a traditional way to probe a port in
 * keepalived checks, because only bash supports that path.
 */
function shellText(line: string): string {
  return line.includes("/dev/tcp/") ? `exec bash -c ${shellWord(line)}` : line;
}

function wholeSeconds(text: string): string {
  return String(Math.max(1, Math.ceil(Number(text) || 1)));
}

/**
 * What the import report says about those settings of a check that are not converted to resource
 * properties.
 */
const OTHERS: Readonly<Record<string, readonly ["built in" | "none", string]>> = {
  weight: ["built in", "a failed check always moves the address"],
  rise: ["built in", "one successful check counts as recovery"],
  user: ["none", "checks run as root"],
  quorum: ["none", "one process is enough"],
};
const USED: readonly string[] = ["script", "process", "interval", "timeout", "fall"];

/** Adds lines to the import report for the checks that one host defines. */
export function tellChecks(writer: PlanWriter, statements: readonly Statement[]): void {
  const tracked = new Set(
    statements.flatMap(({ children }) => children)
      .filter(({ words: [kind = ""] }) => kind in DEFINITIONS)
      .flatMap(({ children }) => children.map(({ words: [name = ""] }) => name)),
  );
  for (const { place, words: [kind = "", name = ""], children } of statements) {
    if (!Object.values(DEFINITIONS).includes(kind)) continue;
    const found = `${kind} ${name}`;
    if (tracked.has(name)) {
      writer.tell(place, found, "built in", "included in the instances that track it");
    } else writer.tell(place, found, "none", "nothing tracks it");
    for (const { place: at, words: [key = "", ...values] } of children) {
      if (USED.includes(key)) continue;
      const [outcome, here] = OTHERS[key] ?? ["none", "pentad has no such setting"] as const;
      writer.tell(at, `${found}: ${[key, ...values].join(" ")}`, outcome, here);
    }
  }
}
