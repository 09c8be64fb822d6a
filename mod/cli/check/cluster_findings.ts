/** Findings about the daemon and the cluster, from the daemon's answers. Pure. @module */
import type { StatusDocument } from "../../node/view.ts";
import { FEATURES_LIMITED, notesOf, warningsOf } from "../../explain/mod.ts";
import { type Finding, ill, well } from "./finding.ts";

/** What the daemon has reported. */
export interface ClusterFacts {
  readonly status: StatusDocument;
  /** The pentad version that the daemon is running. */
  readonly version: string;
  /**
   * Number of heartbeats that could not be decrypted with the cluster key since the daemon started.
   */
  readonly unsealed: number;
  /**
   * Members from which no heartbeat arrives, although they accept config protocol connections.
   */
  readonly aloof: readonly string[];
}

/**
 * Maximum round-trip time without a warning. A longer round trip takes up much of the heartbeat
 * interval, so any further delay causes a missed heartbeat.
 */
const RTT_WARN_MS = 50;

/** Returns all findings about a daemon that is responding; `own` is the version of this program. */
export function clusterFindings(facts: ClusterFacts, own: string): Finding[] {
  const { status, version, unsealed, aloof } = facts;
  const found = [
    version === own ? well("version", `the daemon is running version ${version}`) : ill(
      "warn",
      "version",
      `the daemon is running version ${version}, but this program is version ${own}`,
      "run systemctl restart pentad; resources keep running",
    ),
  ];
  if (status.cluster === null) {
    return [
      ...found,
      well("cluster", "this host is not in a cluster yet: run pentad init or pentad join"),
    ];
  }
  const { present, expected, needed } = status.votes;
  const warnings = warningsOf(status).map(({ grade, code, what, fix }) =>
    ill(grade === "bad" ? "fail" : "warn", code, what, fix)
  );
  if (status.quorate) {
    const what =
      `"${status.cluster.name}" has a quorum: ${present} of ${expected} votes, ${needed} needed`;
    found.push(well("quorum", what));
  }
  // An ordinary move limits features too, and must not change the exit code.
  const notes = notesOf(status).filter(({ code }) => code !== FEATURES_LIMITED);
  found.push(...notes.map(({ code, what, fix }) => ill("warn", code, what, fix)));
  if (unsealed > 0) {
    const what =
      `${unsealed} heartbeats could not be decrypted: their sender has a different cluster key`;
    const fix =
      "find the sender with tcpdump 'udp[8:4] = 0x50454e54'. If it is a former member, stop " +
      "pentad there. If it is a member that was offline while the key was renewed, remove it " +
      "(pentad config member remove NODE); then, on that node, run pentad leave --removed, and " +
      "join again";
    found.push(ill("warn", "key", what, fix));
  }
  // If members accept this node's connections but send it no heartbeats, it might have been removed
  // from the cluster without being told: a removed node can be notified only if the members still
  // have the cluster key that it uses.
  if (aloof.length > 0) {
    const what = `${
      aloof.join(", ")
    }: no heartbeats are arriving, although the host accepts connections`;
    const fix = "on that host, run pentad config member list. If this node is not listed, it was " +
      "removed: on this node, run pentad leave --removed, and join again. If it is listed, look " +
      "for a firewall that drops UDP";
    found.push(ill("warn", "removed", what, fix));
  }
  for (const { name, self, links, rtt_ms } of status.nodes) {
    const [up, all] = links.split("/");
    if (self || up !== all) continue;
    const what = `${name} is reachable on ${links} links, ${
      rtt_ms?.toFixed(1) ?? "?"
    } ms round trip`;
    if ((rtt_ms ?? 0) <= RTT_WARN_MS) found.push(well("link", what));
    else {found.push(
        ill("warn", "link", what, "use a separate or shorter network path for the heartbeat"),
      );}
  }
  return [...found, ...warnings];
}
