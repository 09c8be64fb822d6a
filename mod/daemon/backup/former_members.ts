/**
 * The other members of the cluster that a backup came from. While any of them is running, the
 * resources in the backup must not be started here, because they could run twice.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { decodeText, encodeText, fromHex, toHex } from "../../base/codec/bytes.ts";
import { type Member, peerWays } from "../../base/cluster/cluster.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { type Answerer, greet } from "../../config/mod.ts";
import { linuxTcp } from "../../host/linux/net/tcp.ts";
import { linuxClock } from "../../host/linux/system/clock.ts";
import { linuxRandom } from "../../host/linux/system/random.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";

/**
 * The cluster that a backup came from, and what is needed to contact its members: its key and their
 * addresses.
 */
export interface FormerCluster {
  readonly id: string;
  /**
   * The cluster key at the time of the backup, in hex. If the cluster has renewed its key since
   * then, its members reject this one, and an open port is the only sign that they are running.
   */
  readonly key: string;
  readonly members: readonly FormerMember[];
}

type FormerMember = Pick<Member, "id" | "name" | "links" | "peer">;

/**
 * After a backup is restored with HA disarmed, this replicated file lists the clusters that the
 * data came from, one {@link FormerCluster} per line. It is kept until any member arms HA.
 */
export const FORMER_FILE = TREE_FILES.formerClusters.path;

/**
 * Throws a ProblemError if a member of the former cluster may still be running, because something
 * is listening at one of its addresses. A member of the current cluster (`ours`) may have inherited
 * such an address; in that case, only a peer that has the former cluster's key counts.
 */
export async function mustBeSilent(
  { id, key, members }: FormerCluster,
  ours: readonly FormerMember[] = [],
): Promise<void> {
  const clusterKey = fromHex(key);
  assert(clusterKey !== null, "The key of a former cluster is valid");
  const ports = { tcp: linuxTcp(), clock: linuxClock(), random: linuxRandom() };
  const inherited = new Set(ours.flatMap((member) => peerWays(member)));
  const asked = members.flatMap((member) =>
    peerWays(member).map((address) => ({ node: member.id, name: member.name, address }))
  );
  const answers = await Promise.all(
    asked.map(({ node, address }) =>
      new Promise<Answerer>((done) => {
        greet(ports, { node, address, cluster: id, clusterKey }, done);
      })
    ),
  );
  const living = asked.filter(({ address }, at) =>
    answers[at] === "member" || (answers[at] === "unknown" && !inherited.has(address))
  );
  if (living.length === 0) return;
  const names = living.map(({ name, address }) => `"${name}" answers at ${address}`).join(", ");
  const way = answers.includes("member")
    ? ""
    : `; if that is another program, remove "/etc/pve/${FORMER_FILE}", which a restore with ` +
      "--disarmed writes, and run pentad ha arm";
  throw new ProblemError("config.not-alone", names + way);
}

/** Describes the cluster that a backup came from. */
export function formerCluster(
  { id, members }: { readonly id: string; readonly members: readonly FormerMember[] },
  clusterKey: Uint8Array,
): FormerCluster {
  return {
    id,
    key: toHex(clusterKey),
    members: members.map(({ id, name, links, peer }) => ({ id, name, links, peer })),
  };
}

/** Formats a line of {@link FORMER_FILE}. */
export function formerLine(former: FormerCluster): Uint8Array {
  return encodeText(`${JSON.stringify(former)}\n`);
}

/**
 * Parses {@link FORMER_FILE}. Throws if it is damaged, because the members to check are then
 * unknown.
 */
function formerIn(text: string | null): readonly FormerCluster[] {
  try {
    if (text === null) throw new Error("The file is not UTF-8");
    return text.split("\n").filter((line) => line.trim() !== "").map((line) => {
      const { id, key, members }: FormerCluster = JSON.parse(line);
      if (fromHex(key) === null) throw new Error("The key is not in hex");
      return {
        id,
        key,
        members: members.map((member) => ({ ...member, links: [...member.links] })),
      };
    });
  } catch (error) {
    const said = error instanceof Error ? error.message : String(error);
    const why =
      `"/etc/pve/${FORMER_FILE}" is damaged (${said}), so the members of the cluster that ` +
      `the backup came from are unknown; if none of them is running, remove that file`;
    throw new ProblemError("config.not-alone", why, { cause: error });
  }
}

/**
 * Called before HA is armed. If this cluster was restored from a backup with HA disarmed, this
 * throws while a member of a former cluster may be running, and otherwise forgets those clusters.
 */
export async function mayArm({ runtime, member }: TreeParts): Promise<void> {
  // Catch up first: a member that has just joined might not have the list of former clusters yet.
  await member.barrier();
  const path = FORMER_FILE;
  const version = member.entry(path)?.version ?? 0;
  const bytes = runtime.node.config.read(path) ?? new Uint8Array(0);
  const { members } = runtime.spec;
  await Promise.all(formerIn(decodeText(bytes)).map((former) => mustBeSilent(former, members)));
  if (version === 0) return;
  const outcome = await member.change({
    ...{ expect: [{ path, version }], operations: [{ op: "remove", path }], author: "root" },
    reason: "no member of the former cluster answers",
  });
  if (!outcome.ok) throw new ProblemError(outcome.problem.code, outcome.problem.why);
}
