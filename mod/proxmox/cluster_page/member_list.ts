/** Makes `corosync.conf`, which Proxmox VE's cluster page shows, list pentad's members. Pure. @module */
import { parseAddress } from "../../base/address.ts";
import type { ClusterSpec, Member } from "../../base/cluster/cluster.ts";
import { type CorosyncNode, listsNodes, replaceNodes } from "../adoption/corosync_conf.ts";

/** Tells a rendered file from corosync's own, so it must stay the same in all versions. */
const MARK = "# pentad keeps this list of its members for Proxmox VE; corosync does not run.";
const QUOTE = "#>";
const HEADER = `${MARK}
# Add a host with pentad deploy. pentad adopt /etc/pve --revert starts from the lines that begin
# with "${QUOTE}", if there are any: they are the file from before the adoption.
`;

/**
 * Returns the file for these members. One that lists them already stays as it is, so that nodes with
 * different versions do not overwrite each other.
 */
export function renderMemberList(
  text: string,
  { name, members }: Pick<ClusterSpec, "name" | "members">,
): string {
  const nodes = members.map(describeMember);
  if (listsNodes(text, nodes)) return text;
  const original = extractOriginal(text);
  const rendered = [original, ""].map((base) => replaceNodes(base, name, nodes))
    .find((each) => listsNodes(each, nodes));
  if (rendered === undefined) return text;
  const quoted = original === "" ? [] : original.split("\n").map((line) => `${QUOTE}${line}\n`);
  return `${HEADER}${rendered.replaceAll(QUOTE, "#")}\n${quoted.join("")}`;
}

/** Returns the file as corosync last had it; empty if the cluster began as a single host. */
export function extractOriginal(text: string): string {
  const lines = text.split("\n");
  if (!lines.includes(MARK)) return text;
  return lines.filter((line) => line.startsWith(QUOTE)).map((line) => line.slice(QUOTE.length))
    .join("\n");
}

function describeMember({ name, id, role, votes, links }: Member): CorosyncNode {
  const addresses = links.map((link) => parseAddress(link, true)?.hostname ?? name);
  const rings = new Map(addresses.map((address, at) => [String(at), address]));
  return { name, id, votes: String(role === "voter" ? votes : 0), rings };
}
