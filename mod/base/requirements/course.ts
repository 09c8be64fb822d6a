/**
 * Turns the remedies of several findings into one course of action, so that nobody learns of the next
 * step only after taking the last. It works on the texts, because other nodes and versions have
 * recorded them. Pure.
 *
 * @module
 */
import { FETCHED_MAX } from "./fetchable.ts";
import { PROTECT_WHOLE_SERVER, quoteForPasting } from "./remedies.ts";

/** Begins the remedy of a refusal that needs a further option, and no work on a host. */
export const REPEAT_COMMAND = "repeat the command with";
/** With more steps than this, a whole server is less work. */
const STEPS_MAX = 2;
/** One word, as `quoteForPasting` prints it. */
const WORD = String.raw`(?:[\w@%+=:,./-]|\$?'[^']*'|\\')+`;
const RUN = String.raw`^((?:on [\w. -]+, )?run`;
/** Each matches a command that takes a list, and then what one finding adds to it. */
const LIST_COMMANDS = [
  String.raw`${RUN} (?:apt-get install|dnf install|pentad service fetch \S+))( ${WORD})$`,
  String.raw`${RUN} pentad (?:un)?protect [^';,]+?)((?: --(?:data|config) ${WORD})+)$`,
  `^(${REPEAT_COMMAND})( --config ${WORD})$`,
].map((pattern) => new RegExp(pattern));

interface Remedied {
  readonly remedy: string;
}

/** One thing to do, and the findings that it clears. */
export interface RemedyStep<Finding> extends Remedied {
  readonly findings: readonly Finding[];
}

/** Joins the commands that differ only in their last arguments. The order of the findings stays. */
export function mergeRemedies<Finding extends Remedied>(
  findings: readonly Finding[],
): RemedyStep<Finding>[] {
  // The command for a user begins with the one for its group.
  const chains = new Map(
    findings.filter(({ remedy }) => / && useradd /.test(remedy))
      .map(({ remedy }) => [remedy.split(" && ")[0], remedy]),
  );
  const parsed = findings.map((finding) => {
    const remedy = chains.get(finding.remedy) ?? finding.remedy;
    const [, head = remedy, entry = ""] = LIST_COMMANDS.map((rule) =>
      rule.exec(remedy)
    ).find(Boolean) ?? [];
    return { finding, head, entry };
  });

  // The same words for two findings still mean two pieces of work.
  const groups = Map.groupBy(
    parsed,
    ({ head, entry }, at) => entry || /\brun /.test(head) ? head : at,
  );
  const steps: RemedyStep<Finding>[] = [];
  for (const alike of groups.values()) {
    const size = alike[0]?.head.includes(" service fetch ") ? FETCHED_MAX : alike.length;
    for (let at = 0; at < alike.length; at += size) {
      const part = alike.slice(at, at + size);
      const remedy = [part[0]?.head, ...new Set(part.map(({ entry }) => entry))].join("");
      steps.push({ remedy, findings: part.map(({ finding }) => finding) });
    }
  }
  return steps;
}

/** True if the steps are too many, or if one of them recommends it. */
export function callsForWholeServer(steps: readonly Remedied[]): boolean {
  return steps.length > STEPS_MAX ||
    steps.some(({ remedy }) => remedy.endsWith(PROTECT_WHOLE_SERVER));
}

/** Returns the other way that a remedy knows, if any, so that the whole server is named only once. */
export function dropWholeServer(remedy: string): string {
  if (!remedy.endsWith(PROTECT_WHOLE_SERVER)) return remedy;
  return remedy.slice(0, -PROTECT_WHOLE_SERVER.length).replace(/([;,]? or |^on \S+, )$/, "");
}

/** Returns the remedy of a verdict. `wholeServer` is null for a service that should not run in one. */
export function adviseCourse(findings: readonly Remedied[], wholeServer: string | null): string {
  const steps = mergeRemedies(findings);
  const remedies = [...new Set(steps.map(({ remedy }) => dropWholeServer(remedy)))];
  if (remedies.includes("")) return wholeServer ?? PROTECT_WHOLE_SERVER;

  const rest = remedies.length > STEPS_MAX
    ? ["follow the other findings in pentad status --json"]
    : [];
  const byHand = [...remedies.slice(0, STEPS_MAX), ...rest].join("; then ");
  return wholeServer !== null && callsForWholeServer(steps)
    ? `${wholeServer}; or ${byHand}`
    : byHand;
}

/** What the way to a whole server depends on. */
export interface ServiceSituation {
  /** The node that runs the service. */
  readonly node: string;
  /** Null unless the service is protected already. */
  readonly protectedAs: string | null;
  readonly hasOtherResources: boolean;
  readonly options: Readonly<
    Partial<Record<"address" | "standby" | "place" | "link", string | undefined>>
  >;
}

/** Has a command to paste only if that needs no choice, and takes nothing from another service. */
export function adviseWholeServer(
  { node, protectedAs, hasOtherResources, options }: ServiceSituation,
): string {
  const outline = "protect the whole server instead, with pentad protect server:NAME";
  if (hasOtherResources) return `${outline} in a cluster without other resources`;
  // An address with one of these prefixes is routed, which that of a server cannot be.
  if (options.address === undefined || /\/(32|128)$/.test(options.address)) {
    return `${outline} and an unused address in the hosts' subnet`;
  }

  // The volumes of the service outlast unprotect, so the server needs another name.
  const name = protectedAs === "main" ? "whole" : "main";
  const first = protectedAs === null ? "" : `pentad unprotect ${protectedAs} && `;
  const words = Object.entries(options).flatMap(([option, value]) =>
    value ? [`--${option}`, quoteForPasting(value)] : []
  );
  return `protect the whole server instead: on ${node}, run ${first}pentad protect server:${name} ${
    words.join(" ")
  }`;
}
