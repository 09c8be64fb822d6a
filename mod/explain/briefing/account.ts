/** What the files of this folder have in common. Pure. @module */
import type { NodeStatus, Situation, StatusDocument } from "../../node/view.ts";
import { isThere } from "../../node/votes.ts";
import type { Warning } from "../warning.ts";
import type { ServiceState } from "./service_states.ts";
import { mentions } from "./wording.ts";

/** A warning or a note. */
export type Remark = Omit<Warning, "grade">;

/** One cause, told once. It replaces the warnings and notes that only follow from that cause. */
export interface Account {
  readonly situation: Situation;
  readonly covers: (remark: Remark) => boolean;
}

/** A status, with the services that should run. */
export interface Scene {
  readonly status: StatusDocument;
  readonly services: readonly ServiceState[];
}

/** A member that is away, or a former one. */
type AbsentHost = Pick<NodeStatus, "name" | "failed">;

const SYMPTOM = /^(heartbeat|config|ha|storage)\.(degraded|failed|no-spare|no-quorum|no-leader)$/;
const SILENCE = ["heartbeat.silent", "heartbeat.unheard", "heartbeat.unknown"];
const OLD_COPY = ["storage.copy-old", "storage.database-alone"];
const VERDICTS = ["ha.unprotected", "ha.protection-unknown"];
/** The causes of a verdict that a missing host explains. */
const ABSENCE_CAUSES = ["node", "quorum", "sole-owner", "copy-old"];

/** True for a warning that only says that a stream or the quorum suffers from a missing part. */
export function isSymptom(code: string): boolean {
  return SYMPTOM.test(code);
}

/** The other members that take no part in the cluster now, as far as this node can tell. */
export function listAbsentHosts({ nodes }: StatusDocument): NodeStatus[] {
  return nodes.filter(({ self, state }) => !self && ["down", "unheard", "unknown"].includes(state));
}

export function listPresentHosts({ nodes }: StatusDocument): NodeStatus[] {
  return nodes.filter(({ self, state }) => self || isThere(state));
}

/** True if the cluster relies on a witness, and this node does not reach it. */
export function lacksWitness({ witness, node }: StatusDocument): boolean {
  return witness?.votes === true && !witness.reached_by.includes(node?.name ?? "");
}

/** True for a remark that only follows from the absence of these hosts. */
export function followsFromAbsence(
  { code, cause = "", what }: Remark,
  hosts: readonly AbsentHost[],
  { disks = [], databases = [] }: StatusDocument,
): boolean {
  const names = hosts.map(({ name }) => name);
  if (isSymptom(code) || code === "ha.sole-owner" || code === "heartbeat.pair") return true;
  if (SILENCE.includes(code)) return hosts.some((host) => isAboutSilence(what, host));
  if (code === "ha.bad-rule") return names.some((name) => what.includes(`is no node "${name}"`));
  if (VERDICTS.includes(code)) return ABSENCE_CAUSES.includes(cause);
  if (!OLD_COPY.includes(code)) return false;

  return [...disks, ...databases].some(({ name, nodes }) =>
    mentions(what, name) && nodes.some((node) => names.includes(node))
  );
}

/** A host that has reported why it stopped keeps its own warning, which has the remedy. */
function isAboutSilence(what: string, { name, failed }: AbsentHost): boolean {
  return failed === undefined && what.startsWith(`${name} `);
}

/** True for a remark that only follows from the absence of the witness. */
export function followsFromWitness({ code, cause }: Remark): boolean {
  if (VERDICTS.includes(code)) return cause === "witness" || cause === "sole-owner";
  return isSymptom(code) || code === "ha.sole-owner";
}

/** True for a remark with one of these codes that is about one of these services. */
export function isAboutService(
  { code, what }: Remark,
  codes: readonly string[],
  services: readonly ServiceState[],
): boolean {
  if (!codes.includes(code)) return false;
  return services.some(({ name, members }) =>
    what.startsWith(`${name} `) || members.some(({ id }) => mentions(what, id))
  );
}
