/** Finds the bridge and the room that a host of Proxmox VE has for a server. @module */
import { POOL_FULL_PERCENT } from "../../../../base/cluster/disk_facts.ts";
import type { DataRequest } from "../../../../base/shell/data_verbs.ts";
import { run } from "../../data/programs.ts";
import { LinuxAddressPort } from "../../net/virtual_address.ts";
import { ETHERNET_MTU, findLink } from "../run/network.ts";

/** Looks at the interface with the host's own address in that subnet: a bridge, or a VLAN of one. */
export async function findBridge({ address }: DataRequest<"find-bridge">): Promise<string | null> {
  const name = new LinuxAddressPort().find(address)?.interface;
  if (name === undefined) return null;
  const [{ link, linkinfo, mtu }] = JSON.parse(
    await run("ip", "-json", "-details", "link", "show", "dev", name),
  );

  const isVlan = linkinfo?.info_kind === "vlan";
  const bridge = findLink(isVlan ? link : name);
  // A port of Open vSwitch has the same kind as its bridge.
  if (bridge.kind !== "bridge" && !/^vmbr\d+$/.test(bridge.name)) return null;
  const tag = isVlan ? `,tag=${linkinfo.info_data.id}` : "";
  return `bridge=${bridge.name},mtu=${Math.min(mtu, ETHERNET_MTU)}${tag}`;
}

/** Returns 0 for a storage that is not active. */
export async function measureStorage({ storage }: DataRequest<"measure-storage">): Promise<number> {
  const table = await run("pvesm", "status", "--storage", storage);
  const [, totalKib = 0, usedKib = 0] = / active +(\d+) +(\d+) /.exec(table) ?? [];
  return Math.max(0, 1024 * (POOL_FULL_PERCENT / 100 * Number(totalKib) - Number(usedKib)));
}
