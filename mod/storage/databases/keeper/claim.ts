/**
 * Asks the cluster for permission to promote this host's instance of a database. The decisions are
 * made in `mod/storage/databases/claim.ts`.
 *
 * @module
 */
import { notesOf, type Position, withNotes } from "../../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Millis } from "../../../base/time.ts";
import { type Claimant, judgeClaim, refusalByRecord } from "../claim.ts";
import { markerOf } from "../writer.ts";
import type { KeptInstance } from "./instance.ts";
import { type KeeperParts, reasonOf, TRIES_MAX, updateRecord } from "./parts.ts";
import { wait, type Work } from "./work.ts";

/** How long to wait for a node that is alive to report its position. Its server may be recovering. */
const SURVEY_MS: Millis = 60_000;
const LOOK_MS: Millis = 20;

/**
 * Records this node as the database's writer, and prepares its instance for promotion. Returns false
 * if the instance must not write.
 */
export function* claimWriter(parts: KeeperParts, local: KeptInstance): Work<boolean> {
  const { self, read, change, barrier } = parts;
  const { server } = local;
  yield* wait(barrier());
  const { database: first } = read();
  const ruledOut = first === null ? "its record cannot be read" : refusalByRecord(first, self);
  if (ruledOut !== null) return yield* refuse(parts, local, ruledOut);
  // Only the first writer is taken over as it runs. Any other has to begin an epoch.
  if (first?.writer !== null && (yield* wait(server.look())).role === "writer") {
    yield* wait(local.agent.kill());
  }
  try {
    yield* wait(server.prepare(false));
  } catch (error) {
    yield* noteRefusal(parts, `${self} cannot run its instance: ${reasonOf(error, local)}`);
    throw error;
  }
  let surveyed: { readonly run: string; readonly reports: Claimant["reports"] } | null = null;
  for (let tries = 1; tries <= TRIES_MAX; tries++) {
    const { role, run, isDurable, position, history } = yield* wait(server.look());
    const { database, version } = read();
    if (database === null) return yield* refuse(parts, local, "its record cannot be read");
    if (position === null) throw new Error("The server has stopped");
    const reports: Claimant["reports"] = surveyed?.run === run ? surveyed.reports : null;
    const { isSynchronous } = server;
    const claimant: Claimant = { self, run, isDurable, position, history, isSynchronous, reports };
    const claim = judgeClaim(database, claimant);
    if (claim.verdict === "refuse") {
      yield* noteRefusal(parts, claim.why);
      return yield* refuse(parts, local, claim.why);
    }
    if (claim.verdict === "defer") {
      yield* endSurvey(parts, claim.why);
      return yield* refuse(parts, local, claim.why);
    }
    if (claim.verdict === "compare") {
      surveyed = { run, reports: yield* collectReports(parts, claim.nodes) };
    } else if (yield* wait(change(claim.next, version, `${self} becomes the writer`))) {
      // The other instances are still current, so nothing may be confirmed without them.
      const others = Object.keys(claim.next.current).filter((node) => node !== self);
      if (role === "writer") yield* wait(server.waitFor(others));
      yield* wait(server.mark(markerOf(claim.next.claim)));
      if (role !== "writer") yield* wait(server.waitFor(others));
      return (yield* wait(server.look())).run === run;
    } else yield* wait(barrier());
  }
  throw new Error("Other nodes keep changing the database's record");
}

function* refuse(
  { say }: KeeperParts,
  { server, agent }: KeptInstance,
  why: string,
): Work<false> {
  say(why, "storage.database-refused");
  if ((yield* wait(server.look())).role === "writer") yield* wait(agent.kill());
  return false;
}

/** Lets `status` say why this instance does not write, although the record lists it as current. */
function* noteRefusal(parts: KeeperParts, refusal: string): Work {
  yield* updateRecord(parts, refusal, (database) => {
    const isKnown = notesOf(database, parts.self).refusal === refusal;
    if (isKnown && database.survey === undefined) return null;
    return { ...withNotes(database, parts.self, { refusal }), survey: undefined };
  });
}

/** Leaves no refusal in the record, because `status` would then recommend the other copy. */
function* endSurvey(parts: KeeperParts, why: string): Work {
  yield* updateRecord(
    parts,
    why,
    (database) => database.survey === undefined ? null : { ...database, survey: undefined },
  );
}

/** A sole owner without a majority cannot ask a peer that it still hears, which then counts as silent. */
function* collectReports(parts: KeeperParts, nodes: readonly string[]): Work<Claimant["reports"]> {
  try {
    return yield* survey(parts, nodes);
  } catch (error) {
    const isOwner = parts.read().database?.sole?.node === parts.self;
    if (error instanceof ProblemError && isOwner) return new Map();
    throw error;
  }
}

/** Returns the positions of those nodes that answer in time. */
function* survey(
  parts: KeeperParts,
  nodes: readonly string[],
): Work<ReadonlyMap<string, Position | null>> {
  const { self, read, isAlive, monotonicNow, pause } = parts;
  const canAnswer = ({ instances = {} }: ReplicatedDatabase, node: string) =>
    isAlive(node) && Object.hasOwn(instances, node);
  let asked = 0;
  yield* updateRecord(parts, `${self} compares its data with the others`, (database, version) => {
    if (!nodes.some((node) => canAnswer(database, node))) return null;
    // Each daemon of a sole owner restarts the version count, so an old report may have this number.
    const answered = nodes.map((node) => notesOf(database, node).report?.survey ?? 0);
    asked = Math.max(version, ...answered.map((number) => number + 1));
    return { ...database, survey: asked };
  });
  const reports = new Map<string, Position | null>();
  for (const end = monotonicNow() + SURVEY_MS; monotonicNow() < end; yield* wait(pause(LOOK_MS))) {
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
