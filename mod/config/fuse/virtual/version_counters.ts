/**
 * The change counters of `.version`, which every Proxmox VE daemon polls: a higher counter means
 * that the file must be read again. Here they are log indexes, so they are the same on every node.
 *
 * @module
 */
import { guestOf } from "../../state/vmid_index.ts";
import type { RowsView } from "../../state/rows.ts";
import type { Change } from "../../../streams.ts";

/** Paths that have their own counter. */
export const OBSERVED: readonly string[] = [
  ...["corosync.conf", "corosync.conf.new", "storage.cfg", "user.cfg", "domains.cfg"],
  ...["notifications.cfg", "priv/notifications.cfg", "priv/shadow.cfg", "priv/acme/plugins.cfg"],
  ...["priv/tfa.cfg", "priv/token.cfg", "priv/ipam.db", "priv/macs.db", "datacenter.cfg"],
  ...["vzdump.cron", "vzdump.conf", "jobs.cfg", "ha/crm_commands", "ha/manager_status"],
  ...["ha/resources.cfg", "ha/rules.cfg", "ha/groups.cfg", "ha/fence.cfg", "status.cfg"],
  ...["replication.cfg", "ceph.conf", "sdn/vnets.cfg", "sdn/zones.cfg", "sdn/controllers.cfg"],
  ...["sdn/subnets.cfg", "sdn/ipams.cfg", "sdn/mac-cache.json", "sdn/pve-ipam-state.json"],
  ...["sdn/dns.cfg", "sdn/fabrics.cfg", "sdn/.running-config", "virtual-guest/cpu-models.conf"],
  ...["virtual-guest/profiles.cfg", "firewall/cluster.fw", "mapping/directory.cfg"],
  ...["mapping/pci.cfg", "mapping/usb.cfg"],
];

/** Maintains the change counters shown in the virtual file `.version`. */
export class Versions {
  readonly #counters = new Map<string, number>(OBSERVED.map((path) => [path, 0]));
  #guests = 0;

  /**
   * Initializes the counters from the existing files. The counter of a file that was removed
   * earlier restarts at 0. That is harmless, because `.version` also shows a new start time, which
   * makes the Proxmox VE daemons reread everything.
   */
  constructor(rows: RowsView) {
    for (const path of OBSERVED) this.#counters.set(path, rows.find(path)?.version ?? 0);
    for (const [ino] of rows.guests.all()) {
      this.#guests = Math.max(this.#guests, rows.row(ino)?.version ?? 0);
    }
  }

  /**
   * Called when a snapshot taken at `index` has replaced the tree. A file that is missing from the
   * snapshot is treated as having been removed at that index.
   */
  replaced(rows: RowsView, index: number): void {
    for (const [path, before] of this.#counters) {
      this.#counters.set(path, rows.find(path)?.version ?? (before === 0 ? 0 : index));
    }
    this.#guests = index;
  }

  /** Called when a path in the replicated tree has changed. */
  note({ path, version }: Change): void {
    if (this.#counters.has(path)) this.#counters.set(path, version);
    if (guestOf(path) !== null) this.#guests = version;
  }

  /** Log index of the last change to the configuration file of any guest. */
  get guests(): number {
    return this.#guests;
  }

  /** All counters by path. */
  paths(): Record<string, number> {
    return Object.fromEntries(this.#counters);
  }
}
