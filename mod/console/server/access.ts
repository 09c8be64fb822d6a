/**
 * Who may use which route of the API through the console. A route that is not listed is closed, and
 * a test fails until it is listed.
 *
 * @module
 */
import { fits } from "../../api/http/no_route.ts";

/** These change nothing, and return no definition, file or log. See also `viewer_filter.ts`. */
const VIEW = `
  GET /v1/status
  GET /v1/nodes
  GET /v1/nodes/{name}/ok-to-stop
  POST /v1/simulate
  GET /v1/events
  GET /v1/past-events
  GET /v1/samples
  GET /v1/explain
  GET /v1/explain/{code}
  GET /v1/capture
  GET /v1/heartbeat
  GET /v1/heartbeat/timing
  GET /v1/history
  GET /v1/config-members
  GET /v1/disks
  GET /v1/disks/{name}
  GET /v1/services/{name}/snapshots
  GET /v1/drills
  GET /v1/drills/schedule
  GET /v1/openapi.json
`;

/** Any resource may run any command as root, so these amount to root on the hosts. */
const CHANGE = `
  GET /v1/check
  GET /v1/host-services
  POST /v1/preview
  GET /v1/notifications
  GET PUT DELETE /v1/notifications/{name}
  POST /v1/notifications/{name}/test
  GET /v1/heartbeat/proven
  PUT POST /v1/heartbeat/profile
  PUT /v1/heartbeat/padding
  GET /v1/history/{txn}
  POST /v1/history/{txn}/undo
  GET /v1/config-diff
  DELETE /v1/config-members/{name}
  POST /v1/config-members/{name}/promote
  POST /v1/config-members/{name}/replace
  POST /v1/config-leader
  POST /v1/config-verify
  GET /v1/ha
  POST /v1/ha/arm
  POST /v1/ha/disarm
  PUT /v1/ha/health-url
  GET POST /v1/ha/resources
  GET PATCH DELETE /v1/ha/resources/{id}
  GET /v1/ha/resources/{id}/output
  GET /v1/ha/resources/{id}/log
  GET /v1/ha/resources/{id}/logs
  POST /v1/ha/resources/{id}/migrate
  POST /v1/ha/resources/{id}/reload
  POST /v1/ha/resources/{id}/restart
  POST /v1/ha/resources/{id}/update
  GET POST /v1/ha/groups
  POST /v1/ha/groups-preview
  GET PATCH DELETE /v1/ha/groups/{name}
  POST /v1/ha/groups/{name}/migrate
  POST /v1/ha/deferred-moves
  POST /v1/ha/groups/{name}/remove
  GET POST /v1/ha/rules
  POST /v1/ha/rules-preview
  GET PATCH DELETE /v1/ha/rules/{id}
  GET POST /v1/ha/checks
  GET PATCH DELETE /v1/ha/checks/{id}
  POST /v1/nodes/{name}/maintenance
  POST /v1/nodes/{name}/drain
  POST /v1/nodes/{name}/reboot
  POST /v1/nodes/{name}/confirm-dead
  POST /v1/nodes/{name}/fence-test
  POST /v1/rolling-reboots
  POST /v1/rolling-updates
  GET POST /v1/fence-devices
  GET PATCH DELETE /v1/fence-devices/{name}
  GET PUT /v1/cluster-file
  GET POST /v1/databases
  GET DELETE /v1/databases/{name}
  POST /v1/databases/{name}/switchover
  POST /v1/databases/{name}/use
  POST /v1/databases/{name}/overwrite
  POST /v1/databases/{name}/compare
  POST /v1/databases/{name}/waive
  POST /v1/drills/kill
  POST /v1/drills/cut
  POST /v1/drills/hang
  POST /v1/drills/rehearse
  GET POST PUT /v1/drills/boot
  PUT /v1/drills/schedule
  POST /v1/disks
  DELETE /v1/disks/{name}
  POST /v1/disks/{name}/grow
  POST /v1/disks/{name}/move
  POST /v1/disks/{name}/replace
  POST /v1/disks/{name}/tune
  POST /v1/disks/{name}/verify
  POST /v1/disks/{name}/use
  POST /v1/disks/{name}/recreate
  GET /v1/storage
  POST /v1/storage/format
  POST /v1/storage/link
  GET PUT /v1/storage/witness
  PUT /v1/storage/witness/place
  POST /v1/init
  POST /v1/join
  GET /v1/join/describe
  GET POST /v1/join/tickets
  DELETE /v1/join/tickets/{id}
  DELETE /v1/jobs/{name}
  POST /v1/jobs/{name}/run
  GET /v1/operations
  GET DELETE /v1/operations/{id}
  POST /v1/protect
  POST /v1/unprotect
  POST /v1/services/{name}/unmanage
  POST /v1/services/{name}/manage
  POST /v1/services/{name}/ask
  POST /v1/services/{name}/restore
  POST /v1/services/{name}/restore-paths
  POST PATCH /v1/services/{name}/snapshots
  DELETE /v1/services/{name}/snapshots/{snapshot}
  GET PUT DELETE /v1/services/{name}/backup
  POST /v1/services/{name}/backup/run
  POST /v1/services/{name}/backup/trial
`;

/**
 * Raw files and keys, the console's own logins, what ends the node that serves the page, and what is
 * one step of a command that also works on the host.
 */
const CLOSED = `
  POST /v1/services/fetch
  POST /v1/services/{name}/backup/password
  POST /v1/service-backups/ssh-key
  POST /v1/services/{name}/recover
  POST /v1/services/{name}/restore-copy
  POST /v1/services/{name}/restore-import
  GET /metrics
  GET /livez
  GET /readyz
  GET PUT DELETE /v1/config/{path}
  GET /v1/config-export
  GET /v1/config-events
  POST /v1/config-members/{name}/rename
  POST /v1/volumes/{name}/prepare-clone
  POST /v1/config-readdress
  POST /v1/config-force-single
  POST /v1/backups
  POST /v1/restore
  POST /v1/nodes/{name}/power-supply
  POST /v1/nodes/{name}/power-cycle
  POST /v1/import
  POST /v1/imports
  POST /v1/disks/{name}/adopt
  POST /v1/disks/{name}/discard
  GET POST /v1/volumes
  DELETE /v1/volumes/{name}
  GET /v1/volumes/{name}/device
  POST /v1/volumes/{name}/rename
  POST /v1/volumes/{name}/activate
  POST /v1/volumes/{name}/deactivate
  POST /v1/volumes/{name}/migration
  POST /v1/volumes/{name}/resize
  POST /v1/restore-check
  POST /v1/volumes/{name}/snapshot
  POST /v1/volumes/{name}/rollback
  DELETE /v1/volumes/{name}/snapshots/{snapshot}
  POST /v1/leave
  POST /v1/shutdown
  POST /v1/join/renew-key
  GET PUT DELETE /v1/console
  POST /v1/console/logins
  PATCH DELETE /v1/console/logins/{name}
  POST /v1/console/logins/{name}/revoke
  POST /v1/console/logins/{name}/networks
`;

/** The role that a route needs. */
export type Access = "view" | "change" | "closed";

export interface AccessRule {
  readonly method: string;
  /** In OpenAPI notation. */
  readonly path: string;
  readonly access: Access;
}

/** If two patterns match a path, the stricter one comes first. */
export const ACCESS_RULES: readonly AccessRule[] = [
  ...rulesIn(CLOSED, "closed"),
  ...rulesIn(CHANGE, "change"),
  ...rulesIn(VIEW, "view"),
];

/** `path` has no query, and no `.` or `..`. */
export function accessTo(method: string, path: string): Access {
  const rule = ACCESS_RULES.find((each) => each.method === method && fits(each.path, path));
  return rule?.access ?? "closed";
}

function rulesIn(table: string, access: Access): AccessRule[] {
  return table.trim().split("\n").flatMap((line) => {
    const methods = line.trim().split(" ");
    const path = methods.pop() ?? "";
    return methods.map((method) => ({ method, path, access }));
  });
}
