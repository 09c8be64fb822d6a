/** How Proxmox VE is told that it cannot change the cluster. Pure. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { COROSYNC_CONF } from "../adoption/corosync_conf.ts";

const ADD = '"pentad deploy HOST"';
const REMOVE = '"pentad config member remove NODE"';

export const CLUSTER_REFUSAL = `pentad manages this cluster: on a member, run ${ADD} to add a ` +
  `host, ${REMOVE} to remove one, or "pentad storage witness set" in place of a QDevice`;

/**
 * Proxmox VE's parser fails on this, and quotes the first word. No other text of pentad's can reach
 * the task log of a joining host, so the whole remedy is one word.
 */
export const REFUSING_CONF: Uint8Array = encodeText(
  `REFUSED: pentad manages this cluster. On a member, run ${ADD} or ${REMOVE}`.replaceAll(" ", "_"),
);

/** True for the rename with which Proxmox VE saves any change to its cluster. */
export function isClusterSave(from: string, to: string): boolean {
  return to === COROSYNC_CONF && from === `${COROSYNC_CONF}.new`;
}
