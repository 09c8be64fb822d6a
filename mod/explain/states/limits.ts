/** Says which features wait or are refused in the cluster's present state. Pure. @module */
import { firstOf } from "../../base/text/first_of.ts";
import type { StatusDocument } from "../../node/view.ts";
import { isThere } from "../../node/votes.ts";
import { listServices } from "../services/folding.ts";
import type { Warning } from "../warning.ts";
import {
  type Availability,
  type Feature,
  FEATURES,
  type PairState,
  type Prerequisite,
} from "./feature_table.ts";

/** The code of the notes that this file makes. */
export const FEATURES_LIMITED = "ha.features-limited";

/** Maximum number of moving services that a note names; further ones are only counted. */
const NAMED_MAX = 3;

/** A column of the table that applies now. */
interface Cause {
  readonly state: PairState;
  /** The clause that begins the note, such as `while HA is disarmed`. */
  readonly when: string;
  readonly fix: string;
}

/**
 * Returns one note for each cause. A feature is named only once, and only if the cluster uses it.
 * These are notes, because a cause that is a fault has a warning of its own.
 */
export function noteLimitedFeatures(status: StatusDocument): Omit<Warning, "grade">[] {
  let unnamed: readonly Feature[] = Object.values(FEATURES)
    .filter(({ needs }) => needs === null || hasPrerequisite(status, needs));

  return findCauses(status).flatMap(({ state, when, fix }) => {
    const listTitles = (availability: Availability) =>
      unnamed.filter(({ cells }) => cells[state] === availability).map(({ title }) => title);
    const [waiting, refused] = [listTitles("waits"), listTitles("refuses")];
    unnamed = unnamed.filter(({ cells }) => cells[state] === "works");

    const clauses = [];
    if (waiting.length > 0) clauses.push(`${joinWithAnd(waiting)} wait`);
    if (refused.length > 0) clauses.push(`pentad refuses ${joinWithAnd(refused)}`);
    if (clauses.length === 0) return [];
    return [{ code: FEATURES_LIMITED, what: `${when}, ${clauses.join("; ")}`, fix }];
  });
}

/** Returns the causes that apply, with the one that is hardest to remove first. */
function findCauses(status: StatusDocument): Cause[] {
  const isMember = status.nodes.some(({ self }) => self);
  if (!isMember || typeof status.starting_ms === "number") return [];

  const causes = [findLostPart(status), findDisarming(status), findMove(status)];
  return causes.filter((cause) => cause !== null);
}

/** Larger clusters have no column: what the loss of a node means there depends on the others. */
function findLostPart({ nodes, witness, quorate }: StatusDocument): Cause | null {
  const peer = nodes.find(({ self }) => !self);
  if (peer === undefined || nodes.length !== 2 || nodes.some(({ vote }) => vote === 0)) return null;

  const { name } = peer;
  if (isThere(peer.state) || peer.state === "stopping") {
    if (witness === undefined || witness.reached_by.length === nodes.length) return null;
    const when = "until both nodes reach the witness";
    return { state: "no-witness", when, fix: "see pentad storage witness show" };
  }

  if (quorate || witness === undefined) {
    const state = quorate ? "no-standby" : "never-witnessed";
    return { state, when: `until ${name} is back`, fix: `bring ${name} back` };
  }
  const when = `without ${name} and the witness's vote`;
  return { state: "sole-survivor", when, fix: `bring ${name} and the witness back` };
}

function findDisarming({ ha }: StatusDocument): Cause | null {
  if (ha.mode !== "disarmed") return null;
  return { state: "disarmed", when: "while HA is disarmed", fix: "run pentad ha arm" };
}

/** Finds the services that are leaving their node. A start has a note of its own. */
function findMove(status: StatusDocument): Cause | null {
  const moving = status.resources.filter(({ state }) => state === "relocate");
  if (moving.length === 0) return null;

  const services = listServices(status);
  const findName = (id: string) => services.find(({ members }) => members.includes(id))?.name ?? id;
  const names = firstOf([...new Set(moving.map(({ id }) => findName(id)))], NAMED_MAX);
  return { state: "moving", when: `during the move of ${names}`, fix: "wait for the move to end" };
}

function hasPrerequisite(status: StatusDocument, prerequisite: Prerequisite): boolean {
  switch (prerequisite) {
    case "resources":
      return status.resources.length > 0;
    case "services":
      return listServices(status).length > 0;
    case "jobs":
      return (status.jobs ?? []).length > 0;
    case "backups":
      return (status.service_backups ?? []).length > 0;
    case "disks":
      return (status.disks ?? []).length > 0;
    case "copies":
      return (status.scheduled_copies ?? []).length > 0;
    case "machines":
      return status.resources.some(({ id }) => id.startsWith("vm:"));
  }
}

function joinWithAnd(titles: readonly string[]): string {
  if (titles.length < 2) return titles.join();
  return `${titles.slice(0, -1).join(", ")} and ${titles.at(-1)}`;
}
