/** Errors about the services of a Proxmox VE host. `problem.ts` merges them into the registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const PROXMOX_HOST_PROBLEMS = {
  "proxmox.version": {
    title: "Cannot serve this version of Proxmox VE",
    remedy: "compare pveversion with the versions above; a newer build may support it",
    status: 409,
    exit: EXIT.failed,
  },
  "proxmox.hand-over": {
    title: "Cannot hand over the services of this Proxmox VE host",
    remedy: "remove the cause and run the command again, or go back with " +
      "pentad adopt /etc/pve --revert",
    status: 409,
    exit: EXIT.failed,
  },
  "proxmox.no-watchdog": {
    title: "Cannot arm HA on a Proxmox VE host without a watchdog",
    remedy: 'set "watchdog": "auto" in the settings, and name the driver as WATCHDOG_MODULE in ' +
      "/etc/default/pve-ha-manager; then run systemctl restart pentad",
    status: 409,
    exit: EXIT.failed,
  },
  "proxmox.half-joined": {
    title: "Cannot add a host that is stuck in Proxmox VE's own join",
    remedy: "restore the database that the join has backed up, and deploy again. On that host, " +
      "run: systemctl stop pve-cluster corosync && cd /var/lib/pve-cluster && " +
      "mv config.db* /etc/corosync/corosync.conf /etc/corosync/authkey backup/ && " +
      "(umask 077; zcat $(ls backup/config-*.sql.gz | tail -n 1) | sqlite3 config.db) && " +
      "systemctl start pve-cluster",
    status: 409,
    exit: EXIT.unsafe,
  },
  "proxmox.needed": {
    title: "Cannot leave this Proxmox VE host without /etc/pve",
    remedy: "first give /etc/pve back to pmxcfs with pentad adopt /etc/pve --revert",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;
