/** What pmxcfs gets back: pentad's tree without pentad's own files. Pure. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { nodeId } from "../../base/id.ts";
import { findServerAt } from "../../base/server/guest.ts";
import { parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import { extractOriginal } from "../cluster_page/member_list.ts";
import { NOTIFICATION_SECRETS } from "../ha_files/aliases.ts";
import { toProxmox } from "../ha_files/conversion.ts";
import { COROSYNC_CONF, corosyncConfFor } from "./corosync_conf.ts";
import type { HostFacts } from "./host.ts";
import { isManagerState, resumedState } from "./manager_state.ts";
import { HA_DEFINITIONS } from "./merged_tree.ts";
import { filtered, readerOf, textIn, type Tree } from "./tree.ts";

const PROXMOX_HA_FILES = [...HA_DEFINITIONS, "ha/fence.cfg"];
/** pentad's keys and passwords. */
const OWN_SECRETS =
  /^priv\/(cluster-key|fence-devices\.cfg|former-clusters|notification_failures|pending-cluster-file|pentad-server-|secret-places|witness\.json)/;

/**
 * `hosts` are the nodes of the future Proxmox VE cluster. `lost` lists what it cannot keep of
 * pentad's definitions.
 */
export function returnedTree(
  pentad: Tree,
  hosts: readonly HostFacts[],
): { readonly tree: Tree; readonly lost: readonly string[] } {
  // In a cluster of two versions, every node must be able to read the files.
  const [oldest] = hosts.toSorted((a, b) => (a.version?.major ?? 0) - (b.version?.major ?? 0));
  if (oldest === undefined) return { tree: new Map(), lost: [] };
  const { files, lost } = toProxmox(readerOf(pentad), oldest.dialect);
  const tree = new Map(filtered(pentad, (path) => !isOwn(path) && !isManagerState(path)));
  for (const [path, data] of files) {
    if (data === null) tree.delete(path);
    else tree.set(path, data);
  }
  const cluster = hosts.find(({ cluster }) => cluster !== null)?.cluster;
  const members = cluster?.members ?? [];
  const former = extractOriginal(textIn(pentad, COROSYNC_CONF));
  if (former !== "" || hosts.length > 1) {
    const nodes = hosts.map(({ name, address, addresses }) => {
      const links = members.find((member) => member.name === name)?.links ?? [address ?? name];
      return { name, links, addresses };
    });
    tree.set(COROSYNC_CONF, encodeText(corosyncConfFor(former, cluster?.name ?? "pve", nodes)));
  } else tree.delete(COROSYNC_CONF);
  const decisions = parseStatus(pentad.get(STATUS_FILE) ?? new Uint8Array(0));
  const maintained = members.filter(({ id }) => decisions?.nodes.get(nodeId(id))?.maintenance)
    .map(({ name }) => name);
  const state = resumedState(tree, { nodes: hosts.map(({ name }) => name), maintained });
  const servers = [...pentad.keys()].flatMap((path) => findServerAt(path) ?? []).map((name) =>
    `the way back of server:${name}, whose source stays parked; to take it, first run pentad unprotect ${name}`
  );
  return { tree: new Map([...tree, ...state]), lost: [...lost, ...servers] };
}

function isOwn(path: string): boolean {
  return OWN_SECRETS.test(path) || path === NOTIFICATION_SECRETS ||
    (path.startsWith("ha/") && !PROXMOX_HA_FILES.includes(path));
}
