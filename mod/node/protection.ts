/**
 * Gives the verdict on each resource what the other streams know: votes, proofs of death and the
 * age of copies. Pure.
 *
 * @module
 */
import { predates } from "../base/build/build.ts";
import { type NodeId, nodeId, type ResourceId } from "../base/id.ts";
import { formatMillis, type Millis } from "../base/time.ts";
import type { Gap, HaView, Surroundings, Verdict } from "../ha/mod.ts";
import { awaitsInspection, findFootprintGap, findRequirementGap } from "./findings.ts";
import { findStandstills } from "./standstill.ts";
import type { DiskStatus, NodeStatus, Overview, ResourceStatus } from "./view.ts";
import { isThere, THIRD_VOTE, votesWithout } from "./votes.ts";

/** The fields of a resource's status that carry its verdict. */
export type Judged =
  & Required<Pick<ResourceStatus, "protected" | "protection">>
  & Partial<Pick<ResourceStatus, "standstill" | "reason">>;

/** Returns a function that says whether a resource survives the loss of its host. */
export function judgeOf(ha: HaView, overview: Overview): (id: ResourceId) => Judged {
  const verdictOf = ha.verdicts(surroundingsOf(overview, ha));
  const blindness = whyBlind(overview);
  const ages = replicaAges(overview);
  const standstills = findStandstills(ha, overview);
  const kept = listKeptAlone(ha, overview);
  return (id) => {
    const seen = verdictOf(id);
    if (seen.code === "ha.unmanaged") return judged(seen);
    const nothing = { standby: null, outageMs: null, obstacles: [] };
    const verdict = blindness === null ? seen : { ...seen, ...nothing };

    const standstill = standstills.get(id);
    if (standstill !== undefined) {
      const stalled = judged({ ...verdict, ...standstill, code: "ha.not-running", outageMs: null });
      return { ...stalled, standstill: standstill.cause, reason: standstill.reason };
    }
    if (blindness === null) return judged(verdict, ages.get(id));
    if (kept.get(id) === "started") {
      return judged({ ...verdict, ...KEPT_ALONE, code: "ha.unprotected" });
    }
    if (kept.get(id) === "request_start" && ha.restartsLocally(id)) {
      return judged({ ...verdict, ...RESTARTING_ALONE, code: "ha.not-running" });
    }
    return judged({ ...verdict, ...blindness, code: "ha.protection-unknown" });
  };
}

const KEPT_ALONE: Gap = {
  cause: "sole-owner",
  reason: "this node keeps it running without a quorum, because no other node may take over",
  remedy: "bring the other node back, and do not reboot this host until there is a quorum",
};

const RESTARTING_ALONE: Gap = {
  cause: "request_start",
  reason: "it is being restarted on this node",
  remedy: "if this lasts, see pentad ha list; the restart needs no quorum",
};

/** Returns the states of the resources that this node of a pair keeps although it has no quorum. */
function listKeptAlone(ha: HaView, overview: Overview): ReadonlyMap<ResourceId, string> {
  const { quorate, failed, node, votes } = overview;
  const isOwner = votes.expected === 2 || isSoleOwner(overview, node?.name ?? "");
  if (quorate || failed !== null || !isOwner || !ha.guard.held) return new Map();
  const own = ha.resources.filter((each) => each.node === node?.id);
  return new Map(own.map(({ id, state }) => [id, state]));
}

function isSoleOwner({ ha }: Overview, name: string): boolean {
  return ha.sole_owners?.includes(name) === true;
}

/**
 * Returns a text that differs if the rest of the status has changed any verdict; null if a verdict
 * may change with time alone.
 */
export function groundsOf(ha: HaView, overview: Overview): string | null {
  if (overview.scheduled_copies !== undefined || overview.replicas !== undefined) return null;
  if (findStandstills(ha, overview).size > 0) return null;
  const { lossOf, leaseGap } = surroundingsOf(overview, ha);
  const hosts = overview.nodes.map(({ id }) => nodeId(id))
    .map((id) => [lossOf(id, false), lossOf(id, true), leaseGap(id)]);
  const findings = [
    overview.services_unreadable,
    overview.disks?.map((disk) => disk.unfit_kernels),
    overview.databases?.map((database) => database.findings),
    overview.services?.map((
      service,
    ) => [service.members, service.inspected_by, service.findings, awaitsInspection(overview)]),
  ];
  return JSON.stringify([whyBlind(overview), overview.failed_boot_tests, findings, hosts]);
}

/** For each guest, the age of its oldest replica in seconds: a takeover may choose any. */
function replicaAges({ at, replicas = [] }: Overview): ReadonlyMap<string, number> {
  const ages = new Map<string, number>();
  for (const { id, as_of: asOf } of replicas) {
    const age = Math.round((Date.parse(at) - Date.parse(asOf)) / 1000);
    ages.set(id, Math.max(age, ages.get(id) ?? 0));
  }
  return ages;
}

function judged(verdict: Verdict, lossS?: number): Judged {
  const { code, cause, reason, remedy, service, standby, outageMs, obstacles } = verdict;
  return {
    protected: code === "ha.protected",
    protection: {
      code,
      cause,
      reason,
      remedy,
      service,
      takeover_node: standby,
      outage_s: outageMs === null ? null : Math.ceil(outageMs / 100) / 10,
      ...(lossS !== undefined && { loss_s: lossS }),
      ...(obstacles.length > 0 && { obstacles }),
      ...(verdict.stranded !== undefined && { stranded: verdict.stranded }),
    },
  };
}

/** Why this node knows too little about the others for any verdict; null if it knows enough. */
function whyBlind({ failed, quorate }: Overview): Gap | null {
  if (failed === null && quorate) return null;
  const reason = failed === null ? "this node has no quorum" : "this node has failed";
  return { cause: "no-view", reason, remedy: "run pentad status on another node" };
}

/** Derives what a verdict needs to know from the rest of the status. */
export function surroundingsOf(overview: Overview, ha: HaView): Surroundings {
  const losses = new Map<NodeId, readonly [Millis | Gap, Millis | Gap]>();
  const leases = new Map<NodeId, Gap | null>();
  const endangered = overview.disks?.filter((disk) => disk.unfit_kernels !== undefined) ?? [];
  const lossOf = (host: NodeId, acceptsStorage: boolean): Millis | Gap => {
    const node = overview.nodes.find(({ id }) => id === host);
    if (node === undefined) return FORMER_MEMBER;
    return modeGap(overview) ?? witnessGap(overview) ?? quorumGap(overview, node) ??
      findSoleOwnerGap(overview, node) ?? proofTime(node, acceptsStorage) ??
      proofGap(node, ha.fenceDevices);
  };
  return {
    lossOf(host, acceptsStorage) {
      const known = losses.get(host) ?? [lossOf(host, false), lossOf(host, true)] as const;
      losses.set(host, known);
      return known[acceptsStorage ? 1 : 0];
    },
    leaseGap(host) {
      if (!leases.has(host)) leases.set(host, leaseGap(overview, host));
      return leases.get(host) ?? null;
    },
    copyGap: (id, node, outageMs) =>
      snapshotGap(overview, { id, node, outageMs }) ?? bootGap(overview, id, node) ??
        findRequirementGap(overview, id, node) ?? findFootprintGap(overview, id, node, ha) ??
        findKernelGap(overview, endangered.find(({ name }) => ha.disksOf(id).includes(name))),
  };
}

const FORMER_MEMBER: Gap = {
  cause: "node",
  reason: "its node is no longer a member",
  remedy: "if that node is off for good, run pentad node confirm-dead",
};

function modeGap({ ha: { mode, out } }: Overview): Gap | null {
  if (mode === "disarmed") {
    return { cause: "disarmed", reason: "HA is disarmed", remedy: "run pentad ha arm" };
  }
  const [name] = out;
  if (name === undefined) return null;
  return {
    cause: "out",
    reason: `nothing starts until the death of ${name} is confirmed`,
    remedy: `switch that node off, then run pentad node confirm-dead ${name} --yes`,
  };
}

/** Both nodes of a pair need the witness: one to take over, and the host to outlive the other. */
function witnessGap({ witness, nodes, ha }: Overview): Gap | null {
  if (witness?.votes !== true) return null;
  const cut = nodes.filter(({ name, vote, state }) =>
    vote > 0 && isThere(state) && !witness.reached_by.includes(name)
  );
  // What a node knows about the other's access, it has read from the witness.
  const node = cut.find(({ self }) => self) ?? cut[0];
  if (node === undefined) return null;
  const remedy = `bring the witness back; pentad storage show on ${node.name} says what is wrong`;
  const effect = ha.sole_owners === undefined
    ? ""
    : ", so nothing is taken over, but services go on if their standby fails";
  return { cause: "witness", reason: `${node.name} does not reach the witness${effect}`, remedy };
}

function findSoleOwnerGap(overview: Overview, { name }: NodeStatus): Gap | null {
  if (!isSoleOwner(overview, name)) return null;
  return {
    cause: "sole-owner",
    reason: `${name} is still the sole owner of its services, so nothing is taken over from it`,
    remedy: "wait until both nodes have current copies and reach the witness",
  };
}

function quorumGap(overview: Overview, { name }: NodeStatus): Gap | null {
  const { left, needed } = votesWithout(overview, name);
  if (left >= needed) return null;
  if (overview.votes.expected === 2 && overview.witness !== undefined) {
    const reason = "the witness has no vote until both nodes have reached it for a while";
    const remedy = "bring the witness back; pentad storage show on each node says what is wrong";
    return { cause: "witness", reason, remedy };
  }
  if (overview.votes.expected === 2) {
    const reason = "without a third vote, neither node can take over from the other";
    return { cause: "quorum", reason, remedy: THIRD_VOTE };
  }
  return {
    cause: "quorum",
    reason: `without ${name}, only ${left} of the ${needed} votes needed would remain`,
    remedy: "bring the missing nodes back, or repair the network between them",
  };
}

/** Half of the votes are enough to keep running, and nothing needs a lease while HA is disarmed. */
function leaseGap(overview: Overview, host: NodeId): Gap | null {
  const node = overview.nodes.find(({ id }) => id === host);
  if (node === undefined || overview.ha.mode === "disarmed") return null;
  if (overview.ha.sole_owners?.some((name) => name !== node.name)) return null;
  const { expected } = overview.votes;
  if (2 * votesWithout(overview, node.name).left >= expected) return witnessGap(overview);
  return witnessGap(overview) ?? quorumGap(overview, node);
}

function proofTime({ proofs = [] }: NodeStatus, acceptsStorage: boolean): Millis | null {
  return proofs.find(({ proof }) => acceptsStorage || proof !== "storage")?.in_ms ?? null;
}

function proofGap({ name, self, arming }: NodeStatus, devices: HaView["fenceDevices"]): Gap {
  if (arming) {
    const reason = `${name} has not armed its watchdog yet`;
    return { cause: "proof", reason, remedy: "try again in a moment", isUnknown: true };
  }
  // A node never queries the devices that switch its own power.
  if (self && devices.some(({ node, state }) => node === name && state === "unknown")) {
    const reason = `only the other nodes know whether the fence device of ${name} works`;
    const remedy = "run pentad status on another node";
    return { cause: "proof", reason, remedy, isUnknown: true };
  }
  return {
    cause: "proof",
    reason: `${name} has no armed watchdog and no working fence device, so only an administrator ` +
      "could confirm its death",
    remedy: `run pentad check on ${name} to see how to give it a watchdog, or add a fence device ` +
      "with pentad node fence-device add",
  };
}

/** A snapshot goes on ageing until the death is proven, and the host may die just before the next. */
function snapshotGap(
  { at, scheduled_copies: all }: Overview,
  { id, node, outageMs }: { readonly id: string; readonly node: string; readonly outageMs: Millis },
): Gap | null {
  const scheduled = all?.find(({ name }) => id === `disk:${name}`);
  const copy = scheduled?.copies.find((each) => each.node === node);
  if (scheduled === undefined || copy === undefined) return null;
  const { name, every_ms: everyMs = 0, max_loss_ms: maxLossMs } = scheduled;
  const ageMs = copy.as_of === null ? Infinity : Date.parse(at) - Date.parse(copy.as_of);
  if (Math.max(ageMs, everyMs) + outageMs <= maxLossMs) return null;
  const isTooTight = everyMs + outageMs > maxLossMs;
  return {
    cause: "snapshot-old",
    // A planned move sends a last snapshot, if transfers work at all.
    ...(copy.as_of !== null && copy.fault === null && { isSudden: true }),
    reason: copy.as_of === null
      ? `${node} has no copy of ${id} yet`
      : `at a takeover, the copy of ${id} on ${node} may be older than the permitted loss of ` +
        formatMillis(maxLossMs),
    remedy: isTooTight
      ? `raise the permitted loss of ${name} above ${formatMillis(everyMs + outageMs)}, which is ` +
        "its interval plus the time to prove a death: use pentad export and pentad apply"
      : "see pentad disk list for the state of the transfer",
  };
}

/** Either host counts: after a power cut, it may be the one with the only current copy. */
function findKernelGap({ nodes }: Overview, disk: DiskStatus | undefined): Gap | null {
  // A node that has gone back to an older version would never withdraw its finding.
  const unfit = disk?.unfit_kernels?.find(({ node }) =>
    !predates(nodes.find(({ name }) => name === node)?.version, "0.4.0")
  );
  if (unfit === undefined) return null;
  const { node, kernel, module } = unfit;
  return {
    cause: "next-boot",
    reason: `${node} would next boot the kernel ${kernel}, which has no ${module ?? "DRBD 8.4"}`,
    remedy: `on ${node}, install that kernel's own module ` +
      `${module ?? "drbd and remove any DRBD 9"}, or make another kernel the default`,
    isSudden: true,
  };
}

function bootGap({ failed_boot_tests: tests }: Overview, id: string, node: string): Gap | null {
  if (tests?.some((test) => test.id === id && test.node === node) !== true) return null;
  return {
    cause: "boot-test",
    reason: `the copy of ${id} on ${node} failed its boot test`,
    remedy: `fix the problem, then test again with pentad drill boot ${id}`,
  };
}
