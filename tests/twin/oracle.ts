/**
 * Judges what was observed, by the same rules for every action. Pure.
 *
 * - `same`: a client sees what it sees on the plain server, or the status has named the difference.
 * - `serves`: while the plain server serves, so does the pair, but for a fault or a move.
 * - `quiet`: on a healthy pair, the status complains of nothing but such a difference.
 * - `tells`: a command that cannot do its work says why, and one that succeeds has done it.
 *
 * @module
 */
import type { Advice, DatabaseStatus, Protection, ResourceStatus } from "../../mod/node/view.ts";
import type { Reply } from "./bed/client.ts";
import { FACTS, type Service, SERVICES } from "./services/all.ts";

export interface Violation {
  readonly rule: "same" | "serves" | "quiet" | "tells";
  readonly service: string;
  readonly text: string;
  /** The action whose probe differs. */
  readonly action?: string;
}

/** The parts of the status document that the oracle reads. */
export interface Status {
  readonly advice?: readonly Advice[] | undefined;
  readonly databases?: readonly Pick<DatabaseStatus, "name" | "current">[] | undefined;
  readonly resources: readonly (Pick<ResourceStatus, "id" | "protected"> & {
    readonly protection?: Pick<Protection, "reason" | "remedy"> | undefined;
  })[];
}

export interface Answers {
  readonly service: string;
  readonly action: string;
  readonly question: string;
  readonly plain: Reply;
  readonly pair: Reply;
}

/** Returns what the status warns of. A warning that names no service concerns all of them. */
export function listComplaints(
  status: Status | null,
  service: Service,
  isProtected = true,
): string[] {
  if (status === null) return ["a daemon does not answer"];
  const complaints = (status.advice ?? [])
    .filter(({ grade }) => grade !== "note")
    .map(({ code, what, fix }) => `${code}: ${what}; fix: ${fix}`)
    .filter((text) => text.includes(service) || !SERVICES.some((other) => text.includes(other)));
  const resource = status.resources.find(({ id }) => id === FACTS[service].resources[1]);
  if (!isProtected) {
    return resource === undefined ? complaints : [...complaints, "it is still a resource"];
  }
  if (resource?.protected !== true) {
    const { reason = "it is unknown", remedy = "" } = resource?.protection ?? {};
    complaints.push(`not protected: ${reason}; fix: ${remedy}`);
  }
  const current = status.databases?.find(({ name }) => name === service)?.current;
  if (current !== undefined && current.length < 2) complaints.push("a copy is not current");
  return complaints;
}

/** `subjects`: the differences that the administrator has really caused, and not yet remedied. */
export function judgeQuiet(
  service: Service,
  complaints: readonly string[],
  subjects: readonly RegExp[],
): Violation[] {
  return complaints
    .filter((text) => !subjects.some((subject) => subject.test(text)))
    .map((text) => ({ rule: "quiet", service, text }));
}

/** `named`: the actions whose difference the status named before the last move. */
export function judgeAnswers(all: readonly Answers[], named: ReadonlySet<string>): Violation[] {
  const format = ({ isOk, text }: Reply) => `${isOk ? "" : "the error "}${JSON.stringify(text)}`;
  return all
    .filter(({ action, plain, pair }) => !named.has(action) && format(plain) !== format(pair))
    .map(({ service, action, question, plain, pair }) => {
      const text = `${action}: ${question}: one server gives ${format(plain)}, the pair ${
        format(pair)
      }`;
      return { rule: "same", service, action, text };
    });
}

/** No warning excuses the loss of an acknowledged row, or the return of one that a restore has `revoked`. */
export function judgeLedger(
  service: Service,
  acknowledged: readonly number[],
  listed: Reply,
  revoked: readonly number[] = [],
): Violation[] {
  if (!listed.isOk) return [{ rule: "serves", service, text: `cannot be read: ${listed.text}` }];
  const present = new Set(listed.text.match(/\d+/g));
  const back = revoked.find((row) => present.has(`${row}`));
  if (back !== undefined) {
    return [{ rule: "same", service, text: `row ${back} has outlived a restore` }];
  }

  const lost = acknowledged.filter((row) => !present.has(`${row}`));
  const text = `${lost.length} of ${acknowledged.length} acknowledged rows are lost, from ${
    lost[0]
  }`;
  return lost.length === 0 ? [] : [{ rule: "same", service, text }];
}

/** What one side's file server holds after a night. */
export interface BackupState {
  /** How often the job has run in that night. */
  readonly runs: number;
  /** The rows that were acknowledged before it. */
  readonly expected: readonly number[];
  readonly listed: string;
}

/** Judges a night: the job has run once, and its backup holds every earlier row. */
export function judgeBackup(
  service: Service,
  { runs, expected, listed }: BackupState,
): Violation[] {
  const texts = judgeLedger(service, expected, { isOk: true, text: listed })
    .map(({ text }) => `in the backup, ${text}`);
  if (runs !== 1) texts.push(`the nightly job has run ${runs} times`);
  return texts.map((text) => ({ rule: "same", service, text }));
}

/** Judges how a command of pentad has ended. It may refuse, with a code, only while a fault lasts. */
export function judgeCommand(
  { code, err }: Ending,
  isHealthy: boolean,
): "done" | "refused" | "failed" {
  // 3 means done, but not protected, which the rule `quiet` judges by the status.
  if (code === 0 || code === 3) return "done";
  return !isHealthy && /^ +code +\w+\.\S+/m.test(err) ? "refused" : "failed";
}

/** How a command has ended. */
export interface Ending {
  readonly code: number;
  readonly err: string;
}

/** Judges a command that must fail: its message has all four parts, and matches `subject`. */
export function judgeFailure(service: Service, { code, err }: Ending, subject = /./): Violation[] {
  const isClear = /^error: .+\n +why +\S[^]*\n +fix +\S[^]*\n +code +\w+\.\S+/m.test(err);
  if (code !== 0 && isClear && subject.test(err.replace(/\s+/g, " "))) return [];
  const text = `expected a failure with ${subject}, but the command exits with ${code}: ${err}`;
  return [{ rule: "tells", service, text }];
}

/**
 * Judges a command during which the power was cut. Its change may have happened or not, unless it has
 * reported success. The rule `same` then compares the pair with the plain server in that state.
 */
export function judgeInterruption(service: Service, ending: Ending, isDone: boolean): Violation[] {
  if (judgeCommand(ending, true) !== "done") return judgeFailure(service, ending);
  const text = "the command has reported success, but its change is lost";
  return isDone ? [] : [{ rule: "tells", service, text }];
}

/** Judges the errors that the application got on each side, at a time without an announced outage. */
export function judgeErrors(
  service: Service,
  { plain, pair }: Readonly<Record<"plain" | "pair", readonly string[]>>,
): Violation[] {
  if (pair.length === 0 || plain.length > 0) return [];
  const text = `${pair.length} writes failed, and none on one server; the first: ${pair[0]}`;
  return [{ rule: "serves", service, text }];
}
