/**
 * The locations of pentad's files on a host, and the text of the files that it installs (hier(7),
 * FHS 3.0). Pure.
 *
 * @module
 */
import { MAN_MARK } from "../man/man_mark.ts";
import { formatHost } from "../../base/address.ts";
import { isNodeName } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { DRBD_SHUTDOWN_UNITS } from "../../host/linux/system/systemd.ts";

/**
 * The paths of pentad's files. All start with `root`, which is normally "", but is a directory in
 * tests and when installing into a disk image.
 */
export interface Places {
  readonly root: string;
  /** The installed versions of the program, each in a directory of its own. */
  readonly versions: string;
  /** The command `pentad`: a link to the version in use. An upgrade changes this link. */
  readonly program: string;
  /** A link to the previous version of the program. */
  readonly previous: string;
  readonly settings: string;
  readonly unit: string;
  /** The systemd unit of a witness server, for hosts that are not members of a cluster. */
  readonly witnessUnit: string;
  readonly witnessSettings: string;
  readonly witnessState: string;
  /** The directory where the self-extracting executable is unpacked to run a witness server. */
  readonly witnessCache: string;
  readonly completion: string;
  /** The man page directory, with a subdirectory for each section. */
  readonly man: string;
  readonly state: string;
  /**
   * The directory for a node's sockets, locks and token; systemd removes the directory when
   * the daemon has stopped.
   */
  readonly run: string;
  /** Default mount point of the replicated tree. */
  readonly mount: string;
  /** The directory where the self-extracting executable is unpacked when root runs it. */
  readonly cache: string;
}

export function placesBelow(root: string): Places {
  return {
    root,
    versions: `${root}/opt/pentad`,
    program: `${root}/usr/local/bin/pentad`,
    previous: `${root}/opt/pentad/previous`,
    settings: `${root}/etc/pentad/settings.json`,
    unit: `${root}/etc/systemd/system/pentad.service`,
    witnessUnit: `${root}/etc/systemd/system/pentad-witness.service`,
    witnessSettings: `${root}/etc/pentad/witness.json`,
    witnessState: `${root}/var/lib/pentad-witness`,
    witnessCache: `${root}/var/cache/pentad-witness`,
    completion: `${root}/usr/share/bash-completion/completions/pentad`,
    man: `${root}/usr/local/share/man`,
    state: `${root}/var/lib/pentad`,
    run: `${root}/run/pentad`,
    mount: `${root}/etc/pve`,
    cache: `${root}/var/cache/pentad`,
  };
}

/**
 * Returns the paths of pentad's files when it is installed from a package. The distribution's
 * package manager owns these files, and only one version is installed at a time.
 */
export function packagedPlaces(root: string): Places {
  const units = `${root}/usr/lib/systemd/system`;
  return {
    ...placesBelow(root),
    program: `${root}/usr/bin/pentad`,
    unit: `${units}/pentad.service`,
    witnessUnit: `${units}/pentad-witness.service`,
    man: `${root}/usr/share/man`,
  };
}

/**
 * The marker file that shows that pentad was installed from a package, and in which package format.
 */
export const PACKAGE_MARK = "/usr/share/pentad/package";

/**
 * Returns the paths of the symlinks that mark an upgrade or rollback as in progress. Each points to
 * the version that was in use before.
 */
export function announcements(
  { versions }: Places,
): Readonly<Record<"upgrade" | "rollback", string>> {
  return { upgrade: `${versions}/upgrading`, rollback: `${versions}/rolling-back` };
}

/** The executable of one version. */
export function versionFile({ versions }: Places, version: string): string {
  return `${versions}/${version}/pentad`;
}

/** True if the symlink target `target` is the path of an installed version's executable. */
export function isOwnLink({ root, versions }: Places, target: string): boolean {
  const inside = versions.slice(root.length);
  return target.startsWith(`${inside}/`) && /^[^/]+\/pentad$/.test(target.slice(inside.length + 1));
}

const UNIT_HEAD = `[Unit]
Description=pentad cluster node
Documentation=man:pentad(8)
`;

/** True if `text` is a systemd unit, shell completion or man page written by any pentad version. */
export function isOwnText(text: string): boolean {
  // Check only the first lines of a unit, so that it is recognized even if the rest is damaged.
  return text.startsWith(UNIT_HEAD) || text.startsWith(WITNESS_UNIT_HEAD) ||
    text.includes("\nExecStart=/usr/local/bin/pentad daemon\n") ||
    text.startsWith("_pentad_words() {") || text.startsWith(MAN_MARK);
}

/**
 * The unit of the daemon (systemd.service(5)). It has no mount namespace, because the mounted tree
 * would be visible only inside it. It restricts neither capabilities nor new privileges, because
 * the resources that the daemon starts, and agents that call sudo, would inherit the restrictions.
 * Stopping the unit terminates only the daemon (KillMode): resources have control groups of their
 * own, and keep running, as does the keeper. A nice value counts only within a control group, so the
 * weights give the daemon its share against other units. The daemon raises its priority itself, but
 * without `Nice` a busy host would take most of a minute to get that far.
 *
 * At shutdown, the units in `After` stop after this one, because resources may need them: iSCSI
 * logs out before remote-fs-pre.target, disks of virtual machines may be on remote mounts, and OCF
 * agents add what they need to resource-agents-deps.target.
 */
export const UNIT =
  `${UNIT_HEAD}After=network-online.target local-fs.target remote-fs-pre.target remote-fs.target
After=resource-agents-deps.target dbus.service
After=multipathd.service blk-availability.service libvirtd.service docker.service
After=${DRBD_SHUTDOWN_UNITS}
Wants=network-online.target resource-agents-deps.target
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=main
ExecStart=/usr/local/bin/pentad daemon
WatchdogSec=10s
Restart=always
RestartSec=500ms
TimeoutStartSec=2min
TimeoutStopSec=5min
KillMode=process
Nice=-20
CPUSchedulingPolicy=other
CPUSchedulingResetOnFork=yes
CPUWeight=1000
IOWeight=1000
OOMScoreAdjust=-1000
MemorySwapMax=0
RuntimeDirectory=pentad
RuntimeDirectoryPreserve=restart
RuntimeDirectoryMode=0750
StateDirectory=pentad
StateDirectoryMode=0700

[Install]
WantedBy=multi-user.target
`;

/**
 * Returns both paths of a directory that belongs to a unit with `DynamicUser=`: the visible path,
 * and the path where systemd actually stores it (systemd.exec(5)).
 */
export function dynamicFolder(path: string): readonly string[] {
  return [path, path.replace(/\/([^/]+)$/, "/private/$1")];
}

const WITNESS_UNIT_HEAD = `[Unit]
Description=pentad witness
Documentation=man:pentad-witness(8)
`;

/**
 * The unit of a witness server. It runs as a dedicated user, has read-only access to the host's
 * files, and starts no other programs. It does not start on a node of a cluster, because it could
 * not be the third vote there. It has a cache directory, where the self-extracting executable is
 * unpacked; without `ExecPaths=`, systemd 257 mounts it noexec.
 */
export const WITNESS_UNIT = `${WITNESS_UNIT_HEAD}After=network-online.target local-fs.target
Wants=network-online.target
ConditionPathExists=!/var/lib/pentad/node.json
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=/usr/local/bin/pentad witness serve
Restart=always
RestartSec=1s
TimeoutStopSec=30s
LimitNOFILE=4096
OOMScoreAdjust=-500
DynamicUser=yes
StateDirectory=pentad-witness
StateDirectoryMode=0700
CacheDirectory=pentad-witness
CacheDirectoryMode=0700
ExecPaths=/var/cache/pentad-witness
Environment=PENTAD_CACHE=/var/cache/pentad-witness
CapabilityBoundingSet=
ProtectHome=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
PrivateDevices=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
SystemCallArchitectures=native

[Install]
WantedBy=multi-user.target
`;

/**
 * Default heartbeat port for a new host. Corosync uses the same one, so a host that
 * runs corosync gets a different port.
 */
export const LINK_PORT = 5405;
export const OTHER_LINK_PORT = 5415;
/** Default port for peer connections on a new host. */
const PEER_PORT = 5406;

/**
 * Builds a host's initial settings from its name and address. Throws a ProblemError if the name is
 * not valid for a node, or if there is no address.
 */
export function settingsOf(
  found: {
    readonly name: string;
    readonly address: string | null;
    readonly port?: number;
    readonly mount?: string | undefined;
  },
): string {
  const name = found.name.split(".")[0] ?? "";
  if (!isNodeName(name)) {
    throw new ProblemError("install.unknown-host", `"${name}" is not a valid node name`);
  }
  const { address, port = LINK_PORT } = found;
  if (address === null) {
    throw new ProblemError(
      "install.unknown-host",
      "this host has no address that other hosts could reach",
    );
  }
  const host = formatHost(address);
  const settings = {
    name,
    state: "/var/lib/pentad",
    run: "/run/pentad",
    links: [`${host}:${port}`],
    peer: `${host}:${PEER_PORT}`,
    disks: [],
    watchdog: "auto",
    mount: found.mount,
  };
  return `${JSON.stringify(settings, null, 2)}\n`;
}
