/** The units that take the place of Proxmox VE's own. `DESIGN.md` explains their order. @module */
import { HAND_OVER_MARK } from "../../host/linux/fs/pmxcfs.ts";
import { DRBD_SHUTDOWN_UNITS } from "../../host/linux/system/systemd.ts";
import { SIGNALS, SIGNALS_FOLDER, TREE } from "./paths.ts";

/** A command line for a unit, in which systemd expands nothing. */
function shell(...commands: readonly string[]): string {
  return `/bin/sh -c '${commands.join("; ").replaceAll("$", "$$$$")}'`;
}

/** While this file exists, Proxmox VE's programs try for 10 s to reach the IPC server. */
const RESTART_FLAG = shell(
  "install -d -m 0750 -g www-data /run/pve-cluster",
  "install -m 0440 -g www-data /dev/null /run/pve-cluster/cfs-restart-flag",
);

/** Its kernel blacklists all watchdog drivers, so systemd-modules-load would skip this one. */
const LOAD_WATCHDOG = shell(
  "test -e /etc/default/pve-ha-manager || exit 0",
  ". /etc/default/pve-ha-manager",
  'test -z "$WATCHDOG_MODULE" || test -e /dev/watchdog || modprobe $WATCHDOG_MODULE',
);

const AWAIT_TREE = shell(
  `until test -L ${TREE}/local && grep -q " @pve2@" /proc/net/unix`,
  "do sleep 0.2",
  "done",
);

const STOP_RESOURCES = shell(
  'test "$(systemctl is-system-running)" = stopping || exit 0',
  `touch ${SIGNALS.stop}`,
  // A daemon whose node does not run never takes the request.
  `for try in $(seq 60); do test -e ${SIGNALS.stop} || break; sleep 0.25; done`,
  `while test -e ${SIGNALS.stopping} && systemctl -q is-active pentad.service`,
  "do sleep 0.25",
  "done",
);

/** Records that pentad, not an administrator, has masked a unit. */
export const MASK_NOTE = `${HAND_OVER_MARK}
# pentad has masked this unit, because it does the same work.
`;

export const PENTAD_DROP_IN = `${HAND_OVER_MARK}
[Unit]
After=network-online.target local-fs.target dbus.service multipathd.service open-iscsi.service
After=${DRBD_SHUTDOWN_UNITS}
Wants=pve-cluster.service pve-ha-lrm.service

[Service]
ExecStartPre=/bin/mkdir -p ${SIGNALS_FOLDER}
ExecStartPre=-${LOAD_WATCHDOG}
ExecStartPre=-${RESTART_FLAG}
ExecStopPost=-${RESTART_FLAG}
`;

/** It is not ordered after rrdcached, which comes after the remote file systems and so after Ceph. */
export const CLUSTER_UNIT = `${HAND_OVER_MARK}
[Unit]
Description=The Proxmox VE cluster file system, served by pentad
Documentation=man:pentad(8)
Wants=pentad.service rrdcached.service
After=pentad.service time-sync.target
Before=cron.service pve-firewall-commit.service pve-sdn-commit.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=${AWAIT_TREE}
TimeoutStartSec=2min
KillMode=mixed

[Install]
WantedBy=multi-user.target
`;

export const LRM_UNIT = `${HAND_OVER_MARK}
[Unit]
Description=The HA guests of this Proxmox VE host, run by pentad
Documentation=man:pentad(8)
Wants=pve-cluster.service pvedaemon.service pve-storage.target lxc.service
After=pentad.service pve-cluster.service pvedaemon.service pveproxy.service pve-firewall.service
After=pve-storage.target lxc.service ssh.service
After=remote-fs-pre.target remote-fs.target resource-agents-deps.target blk-availability.service
After=libvirtd.service docker.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=${shell(`mkdir -p ${SIGNALS_FOLDER}`, `touch ${SIGNALS.ready}`)}
ExecStop=${STOP_RESOURCES}
TimeoutStopSec=11min

[Install]
WantedBy=multi-user.target
`;
