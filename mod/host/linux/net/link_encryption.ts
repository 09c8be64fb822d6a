/** Asks the kernel whether the packets to another host leave through an encrypting interface. @module */
import { parseJson } from "../../../base/codec/json.ts";
import { parseIp } from "../../../base/ip.ts";
import { type Encryption, PLAIN } from "../../../base/replication/storage_traits.ts";
import { THIS_HOST } from "../disk/storage_stack.ts";
import { pathExists } from "../fs/off_thread.ts";

const ENCRYPTING_KIND = /^(wireguard|xfrm|vti6?|ovpn(-dco)?)$/;
const LOWER = "lower_";

/** Each end is an IP address or a host name, and `from` is this host's. */
export async function inspectLink(from: string, to: string): Promise<Encryption> {
  const target = parseIp(to) === null ? await resolveName(to) : to;
  const origin = parseIp(from) === null ? [] : ["from", from];
  const { dev: device } = await askIp("route", "get", target, ...origin);
  if (typeof device !== "string") return { state: "unknown", detail: `there is no route to ${to}` };

  const found = await inspectInterface(device);
  if (found.state !== "plain") return found;
  // Which packets a policy selects depends on their ports and marks too.
  const policies = await THIS_HOST.run("ip", "xfrm", "policy", "list", "dir", "out") ?? "";
  if (!policies.includes("proto esp")) return PLAIN;
  return { state: "unknown", detail: "the host has policies for IPsec, which may cover it" };
}

async function inspectInterface(name: string): Promise<Encryption> {
  const { link_type: type, linkinfo } = await askIp("-details", "link", "show", "dev", name);
  const { info_kind: kind = "", info_data: settings } = Object(linkinfo);
  const encrypted = { state: "encrypted", detail: name } as const;
  if (type === undefined) return { state: "unknown", detail: `ip does not list ${name}` };
  // What a host sends to itself crosses no network.
  if (type === "loopback" || ENCRYPTING_KIND.test(kind)) return encrypted;
  if (kind === "macsec" && settings?.encrypt === true) return encrypted;

  if (kind === "tun") {
    const isWireGuard = name.startsWith("tailscale") ||
      await pathExists(`/run/wireguard/${name}.sock`);
    if (isWireGuard) return encrypted;
    return { state: "unknown", detail: `a program of its own runs the tunnel ${name}` };
  }

  // A VLAN, a bond or a bridge is encrypted if all the interfaces below it are.
  const entries = await THIS_HOST.list(`/sys/class/net/${name}`);
  const lower = entries.filter((each) => each.startsWith(LOWER));
  for (const each of lower) {
    if ((await inspectInterface(each.slice(LOWER.length))).state !== "encrypted") return PLAIN;
  }
  return lower.length > 0 ? encrypted : PLAIN;
}

async function resolveName(name: string): Promise<string> {
  return (await THIS_HOST.run("getent", "ahosts", "--", name))?.split(/\s/)[0] ?? "";
}

/** Returns the first object that ip(8) prints; an empty one if it fails. */
async function askIp(...words: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
  const answer = parseJson(await THIS_HOST.run("ip", "-json", ...words) ?? "");
  return Object(Array.isArray(answer) ? answer[0] : null);
}
