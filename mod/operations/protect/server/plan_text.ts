/** Says what `protect` and `unprotect` are about to do with a whole server. Pure. @module */
import { CARRIED_FILE } from "../../../base/server/network/server_files.ts";
import { formatBytes } from "../../../base/size.ts";
import { counted } from "../../../base/text/counted.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { rootOf } from "../group/members.ts";
import { listLinkLines } from "../link.ts";
import { isWaived } from "../plan.ts";
import {
  findServerAddress,
  handsAddressOver,
  keepsLease,
  nameSource,
  planBoot,
  planResource,
} from "./plan.ts";
import { isGuestServer, type ServerPlan } from "./plan_types.ts";

const NAMED_MAX = 30;

/** Returns the plan of `protect`, as sentences. */
export function describeProtect(plan: ServerPlan): string[] {
  return [
    ...describeCopy(plan),
    ...describeComparison(plan),
    ...describeParking(plan),
    describeBackups(plan),
    ...describeNetwork(plan),
    ...describeBoot(plan),
  ];
}

function describeCopy(plan: ServerPlan): string[] {
  const { source: host, standby, hosts, disk } = plan;
  const { fileSystems, guest } = plan.service.details;
  const { files = 0, bytes = 0, size = 0 } = disk ?? {};
  const volumes = [host, standby].filter((node) => hosts[node]?.volume)
    .map((node) => `${hosts[node]?.volume} on ${node}`);
  const places = guest ? `${guest.storage}:${guest.volume}` : volumes.join(", ");
  const { id } = planResource(plan);
  const amount = `${counted(files, "file")} (${formatBytes(bytes)})`;
  const target = plan.attempt?.keptSize === undefined
    ? `a new replicated disk of ${formatBytes(size)}: ${places}`
    : `the disk of ${formatBytes(size)} that keeps an earlier copy; only what differs is sent`;

  const lines = [
    `${nameSource(plan)} becomes the container ${id}: ${host} runs it, and ${standby} takes over`,
    `${amount} in ${formatList(fileSystems)} are copied to ${target}`,
    ...listLinkLines(plan),
  ];
  if (guest) {
    lines.push(
      `Proxmox VE gives it ${guest.memoryMib} MiB of memory and ${guest.bridge}, and edits none of its files`,
    );
  }
  return lines;
}

function describeComparison(plan: ServerPlan): string[] {
  const { workload, guest } = plan.service.details;
  const source = nameSource(plan);
  const trialHost = guest ? plan.source : plan.standby;
  const trial = isWaived("trial", plan.request)
    ? "accepted: the copy is not tried before the pause, and its accounts are not compared"
    : `while ${source} still serves, the copy is tried on ${trialHost}, without a network`;
  const units = workload.units.filter((unit) => !isWaived(`unit:${unit}`, plan.request));
  const ports = workload.ports.filter((port) => !isWaived(`port:${port}`, plan.request));

  return [
    trial,
    `these units must run: ${formatList(units)}`,
    `these ports must be open: ${formatList(ports)}`,
    "pentad also compares the network, the firewall, kernel settings, limits, mounts and logins",
    "it does not try jobs, programs that start on demand, or what the services answer",
  ];
}

function describeParking(plan: ServerPlan): string[] {
  const source = nameSource(plan);
  if (plan.service.details.sourceNode === null) {
    return [
      `${source} is then parked: even after a reboot, it runs no service or job, and has no address`,
    ];
  }

  const lines = [
    `${source} is then parked: it keeps pentad and its own address, but runs no cron job and delivers no mail`,
    "the server gets new SSH host keys, and none of root's private SSH keys",
  ];
  if (handsAddressOver(plan)) {
    lines.push(
      `${source} gives up ${plan.address}, so logins at that address end; the command goes on`,
    );
  }
  return lines;
}

function describeBackups(plan: ServerPlan): string {
  const { name, resource } = plan.service;
  const remedy = isGuestServer(plan)
    ? `add ${resource} to a backup job of Proxmox VE`
    : `run pentad backup set ${name} --repository REPOSITORY`;
  return `backups of the machine ${
    nameSource(plan)
  } stop being useful, because it keeps the files ` +
    `of today; afterwards, ${remedy}`;
}

function describeNetwork(plan: ServerPlan): string[] {
  const source = nameSource(plan);
  const { mac, network, staticNetwork } = planBoot(plan);
  const keepsMac = mac === plan.service.details.network.mac;
  const lines = [`clients reach the server at ${findServerAddress(plan)}, with the MAC ${mac}`];

  if (keepsLease(plan)) {
    lines.push(
      `that is the MAC of ${source}, whose lease it renews; reserve the address at the DHCP server`,
    );
  } else if (keepsMac) {
    const reason = plan.request.keep_mac
      ? "so no switch or hypervisor may pin it to the port of that machine"
      : "because its network configuration depends on it";
    lines.push(`that is the MAC of ${source}, ${reason}`);
  }
  if (network?.hasRouter && !(keepsMac && network.mode === "own")) {
    lines.push(
      "it keeps its addresses from IPv6 autoconfiguration, but connects out from new ones",
    );
  }

  if (staticNetwork !== undefined) lines.push("pentad sets that address");
  if (network?.mode === "own") {
    lines.push(
      `addresses and routes that its own network configuration lacks go into its ${CARRIED_FILE}`,
    );
  }
  return lines;
}

function describeBoot(plan: ServerPlan): string[] {
  const privileges = plan.request.privileged
    ? "it is PRIVILEGED: its administrator can gain root on both hosts"
    : "it uses the kernel of its host, so its root cannot load modules or eBPF programs, change " +
      "global kernel settings, create device nodes, mount disks, images or NFS and SMB shares, " +
      "raise priorities, set the clock, write trusted.* or security.* attributes, " +
      "or run chattr +i";
  const view = isGuestServer(plan) ? "" : "memory, processors, load, uptime, ";
  return [
    "the server boots: all enabled units start, and whatever a reboot would lose is gone, such as " +
    "programs and timers that were started by hand, and the files in a tmpfs",
    privileges,
    "it has no swap, kernel log, audit log, udev or hardware of its own, and the flags of chattr " +
    "are not copied",
    `its programs see the ${view}kernel version and disks of its present host, and not the ` +
    "source's serial numbers (DMI), to which a licence may be bound",
    `if the comparison fails then, ${
      nameSource(plan)
    } gets the present files back, and serves again`,
  ];
}

function formatList(names: readonly string[]): string {
  return firstOf(names, NAMED_MAX) || "none";
}

/** Returns the plan of `unprotect`, as sentences. */
export function describeUnprotect(plan: ServerPlan): string[] {
  const { resource, details } = plan.service;
  const source = nameSource(plan);
  const { id } = planResource(plan);
  const fate = details.guest ? "leaves HA" : "is removed";

  return [
    `the present files of ${id} replace those of ${source}, which must be switched on`,
    `files that only ${source} has are deleted; even if the copy fails, its old state is gone`,
    `${resource} ${fate}, and ${source} runs its services and jobs again`,
    ...details.sourceNode === null
      ? [
        describeReturnedAddress(plan),
        `${source} uses only its own network configuration, and not the server's ${CARRIED_FILE}`,
      ]
      : [
        `the server's administrator gains root on ${source}; replaced files are kept in /.pentad-replaced`,
        `from its next boot, ${source} has the server's firewall, which must admit the cluster`,
        describeReturnedAddress(plan),
      ],
    details.guest
      ? `${resource} keeps its files and snapshots, but is locked, and loses its network`
      : "the disk is no longer replicated; both hosts keep their volumes",
  ];
}

/** The source gets the server's configuration, which sets the server's address only on a plain card. */
function describeReturnedAddress(plan: ServerPlan): string {
  const { changedAddress, sourceNode, network } = plan.service.details;
  const [source, first] = [nameSource(plan), findServerAddress(plan)];
  const taking = `${source} takes the address ${first}${
    sourceNode === null ? " back" : ", besides its own"
  }`;
  if (changedAddress === undefined) return taking;
  if (sourceNode !== null) return `${taking}; NOTHING answers at ${changedAddress} afterwards`;
  if (network.isPortable) return `${source} takes the server's present address, ${changedAddress}`;
  return `${taking}, and NOT ${changedAddress}, unless you have changed its own configuration in the server`;
}

/** Says how to save the files of a server and remove it, without its source. */
export function describeSalvage(plan: ServerPlan): string {
  const { name, resource } = plan.service;
  if (isGuestServer(plan)) return `if ${nameSource(plan)} is gone for good, ${resource} can stay`;
  const commands = [
    `pentad ha stop server:${name} --wait 600`,
    `tar -cSf /root/${name}.tar --numeric-owner --acls --xattrs -C ${rootOf(plan)}/rootfs .`,
    `pentad ha remove ${resource}`,
    `pentad disk remove ${name}`,
  ];
  return `if ${nameSource(plan)} is gone for good, the server can stay; to save its files and ` +
    `remove it, on its host, run: ${commands.join(" && ")}`;
}
