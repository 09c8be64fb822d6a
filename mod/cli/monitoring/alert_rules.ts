/**
 * Alert rules for Prometheus: some should page an administrator at night, and others can wait until
 * morning.
 *
 * @module
 */
import { formatSpace, LOW_SPACE_BYTES } from "../../base/cluster/vitals.ts";

interface Rule {
  readonly name: string;
  readonly expression: string;
  /** How long the expression must be true before the alert fires, as a Prometheus duration. */
  readonly lasts: string;
  readonly severity: "critical" | "warning";
  readonly summary: string;
  readonly next: string;
}

const RULES: readonly Rule[] = [
  {
    name: "PentadNotQuorate",
    expression: "pentad_quorate == 0",
    ...{ lasts: "1m", severity: "critical" },
    summary: "{{ $labels.instance }} has no quorum: nothing can be changed or taken over there",
    next: "pentad status",
  },
  {
    name: "PentadNodeDown",
    expression: 'pentad_node_state{state="down"} == 1',
    ...{ lasts: "1m", severity: "critical" },
    summary: "{{ $labels.node }} is down, as seen from {{ $labels.instance }}",
    next: "pentad status shows what happens to its resources",
  },
  {
    name: "PentadNodeFailed",
    expression: "pentad_failed == 1",
    ...{ lasts: "1m", severity: "critical" },
    summary: "{{ $labels.instance }} is not participating in the cluster: {{ $labels.code }}",
    next: "pentad status on that node",
  },
  {
    name: "PentadResourceFailed",
    expression: "pentad_ha_resource_failed == 1",
    ...{ lasts: "1m", severity: "critical" },
    summary: "{{ $labels.resource }} is in the error state; pentad retries periodically",
    next: "pentad ha show {{ $labels.resource }}",
  },
  {
    name: "PentadResourceDown",
    expression: "pentad_ha_resource_running == 0",
    ...{ lasts: "5m", severity: "critical" },
    summary: "{{ $labels.resource }} is not running, although it should be",
    next: "pentad ha show {{ $labels.resource }}",
  },
  {
    name: "PentadResourceUnprotected",
    expression: "pentad_ha_resource_protected == 0 and pentad_ha_resource_running == 1",
    lasts: "15m",
    severity: "warning",
    summary: "{{ $labels.resource }} may not survive the loss of its host",
    next: "pentad ha show {{ $labels.resource }} names the cause and the remedy",
  },
  {
    name: "PentadNeedsAttention",
    expression: "pentad_warnings > 0",
    ...{ lasts: "15m", severity: "warning" },
    summary: "{{ $labels.instance }} has reported the warning {{ $labels.code }} for 15 minutes",
    next: "pentad status shows the warning and how to fix it",
  },
  {
    name: "PentadOneMoreLossStopsIt",
    expression: 'pentad_votes{kind="present"} <= ignoring(kind) pentad_votes{kind="needed"} ' +
      'and ignoring(kind) pentad_votes{kind="expected"} > 2',
    ...{ lasts: "5m", severity: "warning" },
    summary: "Losing one more vote would break the quorum, as seen from {{ $labels.instance }}",
    next: "pentad status names the missing node or witness",
  },
  {
    name: "PentadWitnessMissing",
    expression: "pentad_witness_reachable == 0",
    lasts: "5m",
    severity: "warning",
    summary: "{{ $labels.instance }} does not reach the witness, so it could not take over",
    next: "pentad storage witness show on that node",
  },
  {
    name: "PentadDisarmed",
    expression: 'pentad_ha_mode{mode="disarmed"} == 1',
    ...{ lasts: "1h", severity: "warning" },
    summary: "HA has been disarmed for an hour: the resources of a failed node will not be " +
      "taken over",
    next: "pentad ha arm",
  },
  {
    name: "PentadNoWatchdog",
    expression: "pentad_node_armed == 0 and on (instance) pentad_lease_held == 1",
    ...{ lasts: "15m", severity: "warning" },
    summary: "No watchdog guards {{ $labels.node }}: a timeout cannot prove that it is dead",
    next: "pentad check on that node",
  },
  {
    name: "PentadLeaseMarginLow",
    expression: "min_over_time(pentad_lease_margin_seconds[5m]) < pentad_lease_seconds / 3 " +
      "and pentad_lease_held == 1",
    ...{ lasts: "0m", severity: "warning" },
    summary: "{{ $labels.instance }} came close to stopping its resources",
    next: "pentad status and pentad events on that node show the cause",
  },
  {
    name: "PentadLinkDown",
    expression: "pentad_node_links_down > 0",
    ...{ lasts: "5m", severity: "warning" },
    summary: "A link between {{ $labels.instance }} and {{ $labels.node }} is down",
    next: "pentad heartbeat show",
  },
  {
    name: "PentadFenceDeviceFaulty",
    expression: "pentad_fence_device_faults > 0",
    ...{ lasts: "15m", severity: "warning" },
    summary: "A fence device failed a test run from {{ $labels.instance }}",
    next: "pentad node fence-device show",
  },
  {
    name: "PentadFilesFaulty",
    expression: "pentad_ha_file_faults > 0",
    ...{ lasts: "10m", severity: "warning" },
    summary: "A line in the HA files cannot be read; the previous definition stays in force",
    next: "pentad ha list shows the line",
  },
  {
    name: "PentadDiskSpaceLow",
    expression: `pentad_config_free_bytes < ${LOW_SPACE_BYTES}`,
    ...{ lasts: "5m", severity: "warning" },
    summary: "The disk that holds the state directory on {{ $labels.instance }} has less than " +
      `${formatSpace(LOW_SPACE_BYTES)} free`,
    next: "free some space: a node whose disk is full stops its resources",
  },
  {
    name: "PentadJobOverdue",
    expression: "pentad_job_overdue == 1",
    lasts: "1m",
    severity: "warning",
    summary: "The job {{ $labels.name }} of {{ $labels.service }} has not run at its time, " +
      "as seen from {{ $labels.instance }}",
    next: "pentad status says what the job waits for",
  },
  {
    name: "PentadServiceBackupOverdue",
    expression: "pentad_service_backup_overdue == 1 or pentad_service_backup_trial_overdue == 1",
    lasts: "5m",
    severity: "warning",
    summary: "The backup of {{ $labels.service }}, or its trial, has not succeeded in time, " +
      "as seen from {{ $labels.instance }}",
    next: "pentad status says why",
  },
  {
    name: "PentadBackupFailed",
    expression: "pentad_backup_failed == 1",
    ...{ lasts: "0m", severity: "warning" },
    summary: "The last backup of the configuration on {{ $labels.instance }} failed",
    next: "pentad config backup",
  },
];

/** Returns the rules as a file for Prometheus's `rule_files` setting. */
export function alertRules(): string {
  const rules = RULES.map(({ name, expression, lasts, severity, summary, next }) =>
    [
      `      - alert: ${name}`,
      `        expr: ${quoted(expression)}`,
      `        for: ${lasts}`,
      `        labels:`,
      `          severity: ${severity}`,
      `        annotations:`,
      `          summary: ${quoted(summary)}`,
      `          description: ${quoted(`Next: ${next}`)}`,
    ].join("\n")
  );
  return ["groups:", "  - name: pentad", "    rules:", ...rules, ""].join("\n");
}

/** A string in double quotes: JSON strings are also valid in YAML 1.2. */
function quoted(text: string): string {
  return JSON.stringify(text);
}
