/** The values that Proxmox VE's templates and matchers expect of a `fencing` notification. Pure. @module */
import type { ProxmoxManagerStatus } from "../ha_files/status_views.ts";

/** The arguments of `PVE::Notify::error`, besides the name of the template. */
export interface FencingMessage {
  /** What the template can print. */
  readonly data: Readonly<Record<string, unknown>>;
  /** What a matcher can select by. */
  readonly fields: { readonly type: "fencing"; readonly hostname: string };
}

/** Describes the fencing of the host `name`, with the values for all versions of the templates. */
export function renderFencingMessage(
  name: string,
  isFenced: boolean,
  status: ProxmoxManagerStatus,
): FencingMessage {
  // Administrators filter their mail by these two words, so they are Proxmox VE's.
  const prefix = isFenced ? "SUCCEED" : "FENCE";
  const summary = isFenced
    ? `pentad has fenced node '${name}'`
    : `pentad is trying to fence node '${name}'`;
  const nodes = sortByName(status.node_status).map(([node, state]) => ({ node, status: state }));
  const resources = sortByName(status.service_status).map(([resource, service]) => {
    return { resource, state: service.state, node: service.node, running: service.running };
  });

  const sinceVersion84 = {
    "fence-status": summary,
    "fence-prefix": prefix,
    // These are Perl's true and false. JSON's would reach the template as objects.
    "is-success": isFenced ? 1 : "",
    "failed-node": name,
    "master-node": status.master_node,
    "fence-timestamp": status.timestamp,
    nodes,
    resources,
  };
  const beforeVersion84 = {
    "status-data": { manager_status: status, node_status: status.node_status },
    "node": name,
    "subject-prefix": prefix,
    "subject": summary,
  };
  return {
    data: { ...beforeVersion84, ...sinceVersion84 },
    fields: { type: "fencing", hostname: name },
  };
}

function sortByName<Value>(values: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(values).sort(([a], [b]) => a < b ? -1 : 1);
}
