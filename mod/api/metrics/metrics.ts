/**
 * The metrics of a node. All of them come from the status document, so that they never disagree with
 * `pentad status`. Their names are a public interface, like the fields of that document.
 *
 * @module
 */
import { findHold } from "../../base/problem/running_faults.ts";
import type { DiskUsage } from "../../base/requirements/inspector_calls.ts";
import { PROFILE_NAMES, timingOf } from "../../base/timing.ts";
import { warningsOf } from "../../explain/mod.ts";
import { servicesOf, VERDICTS } from "../../explain/protection.ts";
import type { NodeStatus, Overview, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { gauge, type Labels, type Metric, type Sample } from "./exposition.ts";
import { measureBackups } from "./backup_metrics.ts";
import { measureJobs } from "./job_metrics.ts";
import { measureSnapshots } from "./snapshot_metrics.ts";

/**
 * All possible states of a node (`MemberState`). Each state is always exported as a time series,
 * even if no node has been in it yet.
 */
const NODE_STATES = ["online", "isolated", "unheard", "down", "unknown"] as const;
const STREAM_STATES = ["ok", "degraded", "failed", "idle"] as const;
const MODES = ["armed", "disarmed", "arming"] as const;
/** The states of a resource (`ServiceState`). */
const RESOURCE_STATES = [
  ...["stopped", "request_stop", "request_start", "started", "relocate"],
  ...["fence", "recovery", "freeze", "error"],
] as const;

/**
 * Returns a node's metrics; resource metrics are generated separately, because there may be
 * many resources.
 */
export function nodeMetrics(status: Overview, version: string): readonly Metric[] {
  const { node, cluster } = status;
  const build = { version, node: node?.name ?? "", cluster: cluster?.name ?? "" };
  return [
    gauge("pentad_info", "This node: its version, its name and its cluster", [[build, 1]]),
    gauge("pentad_member", "Whether this host is a member of a cluster", only(cluster !== null)),
    gauge("pentad_failed", "Whether an error keeps this node from taking part in the cluster", [
      [{ code: status.failed ?? "" }, flag(status.failed !== null)],
    ]),
    ...(cluster === null ? [] : memberMetrics(status)),
  ];
}

function memberMetrics(status: Overview): readonly Metric[] {
  const { votes, nodes, streams, ha, guard } = status;
  return [
    gauge("pentad_starting", "Whether this node is still starting", only(starts(status))),
    gauge("pentad_quorate", "Whether this node is in contact with a majority of the votes", [
      [{}, flag(status.quorate)],
    ]),
    gauge("pentad_votes", "Number of votes: total, present, and needed for a quorum", [
      [{ kind: "expected" }, votes.expected],
      [{ kind: "present" }, votes.present],
      [{ kind: "needed" }, votes.needed],
    ]),
    measureWitness(status),
    gauge("pentad_node_state", "Whether a node is in the given state, as seen from this node", [
      ...nodes.flatMap(({ name, state }) => oneOf(NODE_STATES, state, { node: name })),
    ]),
    gauge("pentad_node_silence_seconds", "Time since a node's last sign of life", [
      ...of(nodes, ({ silent_ms }) => seconds(silent_ms)),
    ]),
    gauge("pentad_node_round_trip_seconds", "Heartbeat round-trip time", [
      ...of(nodes, ({ rtt_ms }) => seconds(rtt_ms)),
    ]),
    gauge("pentad_node_links_down", "Links to a node that are down while another link is up", [
      ...of(nodes, ({ links_out }) => links_out.length),
    ]),
    gauge("pentad_node_armed", "Whether a node is protected by a watchdog", [
      ...of(nodes, ({ armed }) => armed === null ? null : flag(armed)),
    ]),
    gauge("pentad_lease_held", "Whether this node may run resources", only(guard.state === "held")),
    gauge("pentad_lease_margin_seconds", "Time until this node would have to stop its resources", [
      [{}, guard.state === "held" ? seconds(guard.margin_ms) : 0],
    ]),
    gauge("pentad_lease_seconds", "Lease duration, as set by the cluster's profile", [
      [{}, seconds(leaseMs(status))],
    ]),
    gauge("pentad_ha_mode", "Whether the cluster is in the given HA mode", [
      ...oneOf(MODES, ha.mode, {}, "mode"),
    ]),
    gauge("pentad_ha_file_faults", "Lines of the HA files that cannot be read", [
      [{}, ha.faults.length],
    ]),
    gauge("pentad_fence_device_faults", "Fence devices that failed this node's test", [
      [{}, ha.fence_devices?.length ?? 0],
    ]),
    checkMetric(ha),
    gauge("pentad_stream_state", "Whether a stream is in the given state", [
      ...streams.flatMap(({ name, state }) => oneOf(STREAM_STATES, state, { stream: name })),
    ]),
    ...configMetrics(status),
    ...measureServices(status),
    ...measureJobs(status.jobs ?? []),
    ...measureSnapshots(status.snapshots ?? []),
    ...measureBackups(status.service_backups ?? []),
  ];
}

/** A witness that is out of reach keeps its vote, so the count of votes does not show its loss. */
function measureWitness({ witness, node }: Overview): Metric {
  const isReached = witness?.reached_by.includes(node?.name ?? "");
  return gauge("pentad_witness_reachable", "Whether this node reaches the witness", [
    [{}, isReached === undefined ? null : flag(isReached)],
  ]);
}

function measureServices({ services = [] }: Overview): readonly Metric[] {
  const sample = (field: keyof DiskUsage) =>
    services.map(({ name, disk }): Sample => [{ service: name }, disk?.[field]]);
  return [
    gauge(
      "pentad_service_size_bytes",
      "Size of the file system of a service that runs here",
      sample("size_bytes"),
    ),
    gauge("pentad_service_free_bytes", "Free space on that file system", sample("free_bytes")),
    gauge("pentad_service_free_inodes", "Free inodes on that file system", sample("free_inodes")),
  ];
}

function checkMetric({ checks = [] }: Overview["ha"]): Metric {
  const known = checks.filter(({ state }) => state !== "pending" && state !== "unknown");
  const samples = known.map(({ check, node, resource = "", state }): Sample => {
    return [{ check, node, resource }, flag(state !== "failing")];
  });
  return gauge("pentad_ha_check_passing", "Whether a health check passes on a node", samples);
}

function configMetrics({ config, leader, dc, node, mount, backup }: Overview): readonly Metric[] {
  return [
    gauge("pentad_config_writable", "Whether the configuration can be changed", [
      [{}, flag(config.writable)],
    ]),
    gauge("pentad_config_version", "Number of the latest configuration transaction", [
      [{}, config.version],
    ]),
    gauge("pentad_config_free_bytes", "Free space on the state directory's file system", [
      [{}, config.free_bytes],
    ]),
    gauge("pentad_config_damaged", "Errors found by the last database verification", [
      [{}, config.verified?.damaged.length],
    ]),
    gauge("pentad_config_leader", "Whether this node is the configuration leader", [
      [{}, flag(leader !== null && leader === node?.name)],
    ]),
    gauge("pentad_ha_manager", "Whether this node decides what runs where", [
      [{}, flag(dc !== null && dc === node?.name)],
    ]),
    gauge("pentad_mounted", "Whether the configuration files are mounted", [
      [{}, mount.state === "off" ? null : flag(mount.state === "mounted")],
    ]),
    gauge("pentad_backup_time_seconds", "Unix time of the latest backup", [
      [{}, backup === null || backup.at === null ? null : Date.parse(backup.at) / 1000],
    ]),
    gauge("pentad_backup_failed", "Whether the last backup attempt failed", [
      [{}, backup === null ? null : flag(backup.state === "failed")],
    ]),
  ];
}

/** Returns the number of warnings that `pentad status` prints, by code. */
export function warningMetrics(status: StatusDocument): Metric {
  const counts = new Map<string, { readonly labels: Labels; count: number }>();
  for (const { grade, code } of warningsOf(status)) {
    const key = `${grade} ${code}`;
    const known = counts.get(key);
    if (known !== undefined) known.count++;
    else counts.set(key, { labels: { code, grade }, count: 1 });
  }
  const samples = [...counts.values()].map(({ labels, count }): Sample => [labels, count]);
  return gauge("pentad_warnings", "Number of warnings listed by pentad status", [
    ...(samples.length > 0 ? samples : [[{ code: "", grade: "" }, 0] as const]),
  ]);
}

/** Returns the resource metrics. */
export function resourceMetrics(resources: readonly ResourceStatus[]): readonly Metric[] {
  const counts = new Map<string, number>();
  for (const { state } of resources) counts.set(state, (counts.get(state) ?? 0) + 1);
  const services = servicesOf({ resources });
  // What its owner has pinned or stopped must not raise an alert.
  const judged = resources.filter(({ protection }) =>
    protection !== undefined && protection.code !== "ha.pinned" &&
    protection.code !== "ha.unmanaged"
  );
  return [
    gauge("pentad_ha_resources", "Number of resources in each state", [
      ...RESOURCE_STATES.map((state): Sample => [{ state }, counts.get(state) ?? 0]),
    ]),
    gauge("pentad_ha_resource_running", "Whether a resource that should be running is running", [
      ...resources.filter(({ wanted }) => wanted === "started").map((each): Sample => {
        const isDown = each.standstill !== undefined || findHold(each.detail) !== undefined;
        return [{ resource: each.id }, flag(each.state === "started" && !isDown)];
      }),
    ]),
    gauge("pentad_ha_resource_protected", "Whether a resource survives the loss of its host", [
      ...judged.map(({ id, protected: is = false }): Sample => [{ resource: id }, flag(is)]),
    ]),
    gauge("pentad_ha_services", "Number of services with each verdict; a group counts as one", [
      ...VERDICTS.map((code): Sample => {
        return [{ code }, services.filter((each) => each.code === code).length];
      }),
    ]),
    gauge("pentad_ha_resource_failed", "Whether pentad has given up starting a resource", [
      ...resources.map(({ id, state }): Sample => [{ resource: id }, flag(state === "error")]),
    ]),
    {
      name: "pentad_ha_resource_restarts_total",
      help: "Failures of a resource on a node since that node's daemon started",
      type: "counter",
      samples: resources.flatMap(({ id, restarts_by_node: byNode = {} }) =>
        Object.entries(byNode).map(([node, count]): Sample => [{ resource: id, node }, count])
      ),
    },
  ];
}

function flag(value: boolean): number {
  return value ? 1 : 0;
}

function only(value: boolean): readonly Sample[] {
  return [[{}, flag(value)]];
}

function starts({ starting_ms }: Overview): boolean {
  return starting_ms !== null;
}

/**
 * The lease duration; null if a newer pentad version has set a profile that this version does not
 * know.
 */
function leaseMs({ cluster }: Overview): number | null {
  const profile = PROFILE_NAMES.find((name) => name === cluster?.profile);
  return profile === undefined ? null : timingOf(profile).leaseMs;
}

function seconds(ms: number | null): number | null {
  return ms === null ? null : ms / 1000;
}

/** Returns the samples of a metric that has one value per node. */
function of(
  nodes: readonly NodeStatus[],
  value: (node: NodeStatus) => number | null,
): readonly Sample[] {
  return nodes.map((each): Sample => [{ node: each.name }, value(each)]);
}

/**
 * One sample for each possible state: 1 for the current one. If the state is unknown, no sample is
 * 1.
 */
function oneOf(
  states: readonly string[],
  now: string,
  labels: Labels,
  name = "state",
): readonly Sample[] {
  return states.map((state): Sample => [{ ...labels, [name]: state }, flag(state === now)]);
}
