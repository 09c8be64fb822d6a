/**
 * Asks the cluster for permission to promote this host's instance of a database. The decisions are
 * made in `mod/storage/databases/claim.ts`.
 *
 * @module
 */
import { notesOf, type Position, withNotes } from "../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import type { Millis } from "../../base/time.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { type Claimant, judgeClaim, markerOf, refusalByRecord } from "../../storage/mod.ts";
import {
  type DatabaseParts,
  type LocalDatabase,
  reasonOf,
  TRIES_MAX,
  updateRecord,
} from "./parts.ts";

/** How long to wait for a node that is alive to report its position. Its server may be recovering. */
const SURVEY_MS: Millis = 60_000;
const LOOK_MS: Millis = 20;

/**
 * Records this node as the database's writer, and prepares its instance for promotion. Returns false
 * if the instance must not write.
 */
export async function claimWriter(parts: DatabaseParts, local: LocalDatabase): Promise<boolean> {
  const { self, read, change, barrier } = parts;
  const { server } = local;
  await barrier();
  const { database: first } = read();
  const ruledOut = first === null ? "its record cannot be read" : refusalByRecord(first, self);
  if (ruledOut !== null) return await refuse(parts, local, ruledOut);
  // Only the first writer is taken over as it runs. Any other has to begin an epoch.
  if (first?.writer !== null && (await server.look()).role === "writer") await local.agent.kill();
  await server.prepare(false).catch(async (error) => {
    await noteRefusal(parts, `${self} cannot run its instance: ${reasonOf(error, local)}`);
    throw error;
  });
  let surveyed: { readonly run: string; readonly reports: Claimant["reports"] } | null = null;
  for (let tries = 1; tries <= TRIES_MAX; tries++) {
    const { role, run, isDurable, position } = await server.look();
    const { database, version } = read();
    if (database === null) return await refuse(parts, local, "its record cannot be read");
    if (position === null) throw new Error("The server has stopped");
    const reports: Claimant["reports"] = surveyed?.run === run ? surveyed.reports : null;
    const { isSynchronous } = server;
    const claim = judgeClaim(database, { self, run, isDurable, position, isSynchronous, reports });
    if (claim.verdict === "refuse") {
      await noteRefusal(parts, claim.why);
      return await refuse(parts, local, claim.why);
    }
    if (claim.verdict === "defer") {
      await endSurvey(parts, claim.why);
      return await refuse(parts, local, claim.why);
    }
    if (claim.verdict === "compare") {
      surveyed = { run, reports: await survey(parts, claim.nodes) };
    } else if (await change(claim.next, version, `${self} becomes the writer`)) {
      // The other instances are still current, so nothing may be confirmed without them.
      const others = Object.keys(claim.next.current).filter((node) => node !== self);
      if (role === "writer") await server.waitFor(others);
      await server.mark(markerOf(claim.next.claim));
      if (role !== "writer") await server.waitFor(others);
      return (await server.look()).run === run;
    } else await barrier();
  }
  throw new Error("Other nodes keep changing the database's record");
}

async function refuse(
  { say }: DatabaseParts,
  { server, agent }: LocalDatabase,
  why: string,
): Promise<false> {
  say(why, "storage.database-refused");
  if ((await server.look()).role === "writer") await agent.kill();
  return false;
}

/** Lets `status` say why this instance does not write, although the record lists it as current. */
async function noteRefusal(parts: DatabaseParts, refusal: string): Promise<void> {
  await updateRecord(parts, refusal, (database) => {
    const isKnown = notesOf(database, parts.self).refusal === refusal;
    if (isKnown && database.survey === undefined) return null;
    return { ...withNotes(database, parts.self, { refusal }), survey: undefined };
  });
}

/** Leaves no refusal in the record, because `status` would then recommend the other copy. */
async function endSurvey(parts: DatabaseParts, why: string): Promise<void> {
  await updateRecord(
    parts,
    why,
    (database) => database.survey === undefined ? null : { ...database, survey: undefined },
  );
}

/** Returns the positions of those nodes that answer in time. */
async function survey(
  parts: DatabaseParts,
  nodes: readonly string[],
): Promise<ReadonlyMap<string, Position | null>> {
  const { self, read, isAlive } = parts;
  const canAnswer = ({ instances = {} }: ReplicatedDatabase, node: string) =>
    isAlive(node) && Object.hasOwn(instances, node);
  let asked = 0;
  await updateRecord(parts, `${self} compares its data with the others`, (database, version) => {
    if (!nodes.some((node) => canAnswer(database, node))) return null;
    // Each daemon of a sole owner restarts the version count, so an old report may have this number.
    const answered = nodes.map((node) => notesOf(database, node).report?.survey ?? 0);
    asked = Math.max(version, ...answered.map((number) => number + 1));
    return { ...database, survey: asked };
  });
  const reports = new Map<string, Position | null>();
  for (const end = performance.now() + SURVEY_MS; performance.now() < end; await pause(LOOK_MS)) {
    const { database } = read();
    if (database?.survey !== asked) break;
    for (const node of nodes) {
      const { report } = notesOf(database, node);
      if (report?.survey === asked) reports.set(node, report.position);
    }
    if (nodes.every((node) => reports.has(node) || !canAnswer(database, node))) break;
  }
  return reports;
}
