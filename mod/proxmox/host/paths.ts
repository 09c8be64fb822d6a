/** Paths that the command line, the units and the daemon share. @module */
import { TREE_FILES } from "../../base/stored/tree_files.ts";

export const UNITS_FOLDER = "/etc/systemd/system";
export const PERL_FOLDER = "/usr/share/perl5";
export const PACKAGES_FILE = "/var/lib/dpkg/status";
export const TREE = "/etc/pve";

/** The path in the tree to which root's `authorized_keys` links. */
export const TREE_KEYS = TREE_FILES.authorizedKeys.path;
/** The copy of that file that sshd reads while the tree is unavailable. */
export const ROOT_KEYS = "/etc/ssh/pentad_root_keys";

/** Through the files in this directory, the stand-in for `pve-ha-lrm` signals to the daemon. */
export const SIGNALS_FOLDER = "/run/pentad-proxmox";
export const SIGNALS = {
  /** The services and storages of Proxmox VE have started. It stays until the next boot. */
  ready: `${SIGNALS_FOLDER}/ready`,
  /** The host is shutting down. The daemon renames it to `stopping`. */
  stop: `${SIGNALS_FOLDER}/stop`,
  /** The daemon removes it once no resource runs here. */
  stopping: `${SIGNALS_FOLDER}/stopping`,
} as const;

export { PLUGIN_FILE } from "../../base/proxmox/storages.ts";
