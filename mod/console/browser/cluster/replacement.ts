/**
 * How far the replacement of a dead host has got, and what the new host needs. The stage follows from
 * the status alone, so a reload, another browser or the command line can go on from any point.
 *
 * @module
 */
import type { HostNeed } from "../../../api/node/membership_node.ts";
import { formatBytes } from "../../../base/size.ts";
import type { StatusDocument } from "../../../node/view.ts";
import { isInContact } from "./links.ts";

/** The step that comes next. */
export type ReplacementStage = "remove" | "join" | "copy" | "done";

export function findReplacementStage(name: string, status: StatusDocument): ReplacementStage {
  const { nodes, disks = [], databases = [] } = status;
  const member = nodes.find((each) => each.name === name);
  if (member === undefined) return "join";

  // A host that has just joined is a learner, of which nothing may have been heard yet.
  if (member.role === "learner" && member.state !== "down") return "copy";
  if (!member.self && !isInContact(member.state)) return "remove";

  const replicas = [...disks, ...databases].filter((each) => each.nodes.includes(name));
  return replicas.every(({ current }) => current.includes(name)) ? "done" : "copy";
}

/** Says why a ticket is not enough for the new host; null if it is. */
export function reasonToUseSsh(needs: readonly HostNeed[], status: StatusDocument): string | null {
  if (status.serves_proxmox) return "The new host must be set up to serve Proxmox VE.";
  for (const need of needs) {
    if (need.kind === "database") {
      return `The new host needs the configuration files of the database ${need.name}.`;
    }
    if (need.kind === "scheduled") {
      return `The new host needs SSH keys for the scheduled copy of ${need.name}.`;
    }
  }
  return null;
}

/** Returns one sentence for each thing that the administrator must provide on the new host. */
export function listPreparations(
  name: string,
  needs: readonly HostNeed[],
  { services = [] }: StatusDocument,
): string[] {
  const sentences = [`Give the new host the name ${name}, and install pentad on it.`];
  if (services.length > 0) {
    const names = services.map((service) => service.name).join(", ");
    sentences.push(`Install the packages that these services need on a host: ${names}.`);
  }

  for (const need of needs) {
    if (need.kind === "witness") sentences.push(`Mount the share that contains ${need.path}.`);
    if (need.kind !== "disk") continue;
    const room = need.bytes === 0 ? "room" : formatBytes(need.bytes);
    sentences.push(`The replica of ${need.name} needs drbd-utils, and ${room} in ${need.place}`);
    if (need.address !== null) sentences.push(`Give the new host the address ${need.address}.`);
  }
  return sentences;
}
