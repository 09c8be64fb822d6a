/**
 * Proxmox VE and pentad both call a file `priv/notifications.cfg`, and neither can read the other's.
 * In the tree, that name belongs to pentad, as in every release. In the mount and in the IPC it
 * belongs to Proxmox VE, whose mail forwarder opens the file directly.
 *
 * @module
 */
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { FileAlias } from "../../config/fuse/aliases.ts";

/** Where the tree keeps what Proxmox VE knows as `priv/notifications.cfg`. */
export const NOTIFICATION_SECRETS = TREE_FILES.proxmoxSecrets.path;

export const PROXMOX_ALIASES: readonly FileAlias[] = [
  { directory: "priv", shown: "notifications.cfg", stored: "pve-notifications.cfg" },
  { directory: "priv", shown: "pentad-notifications.cfg", stored: "notifications.cfg" },
];

/** Returns the path in the tree of the file that the mount shows at `path`. */
export function resolveAlias(path: string): string {
  const alias = PROXMOX_ALIASES.find(({ directory, shown }) => path === `${directory}/${shown}`);
  return alias === undefined ? path : `${alias.directory}/${alias.stored}`;
}
