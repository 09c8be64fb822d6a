/** What a service takes from its host without opening a file of its own: zone, names and network. @module */
import { needSetting, type Setting } from "../../../../base/requirements/compare.ts";
import { type HostFirewall, summarizeFirewall } from "../../../../base/requirements/firewall.ts";
import type { Requirement } from "../../../../base/requirements/requirement.ts";
import { parseIptables, parseNftRuleset } from "../../../../base/requirements/ruleset.ts";
import type { Shown } from "../../../../base/requirements/unit_properties.ts";
import { resultOf } from "../../system/command.ts";
import { listCommandLines } from "../configuration.ts";
import { attempt, cacheByFile, readLink, readText } from "../files.ts";
import type { Sample } from "../sample.ts";
import { readPermissions } from "./permissions.ts";

const BOUNDS = { limitMs: 60_000, bytesMax: 64 * 1024 ** 2 } as const;
const FORWARDING = { forward: "net.ipv4.ip_forward", forward6: "net.ipv6.conf.all.forwarding" };
/** Below 1024, this lets any user open privileged ports. */
const LOWEST_PORT = "net.ipv4.ip_unprivileged_port_start";
const TUNNEL = /^\/dev\/(net\/tun|ppp)\b/;
/** A line of /proc/net/netlink for the protocol with which IPsec is set up. It ends with the inode. */
const XFRM_SOCKET = /^\w+ +6 .* (\d+) *$/gm;

/** `files` hold the configuration of these units. */
export function needHostSettings(
  units: readonly Shown[],
  files: Iterable<string>,
  sample: Sample,
): Requirement[] {
  const lines = units.flatMap((unit) => [...listCommandLines(unit), ...unit("Environment")]);
  const hasOwnZone = units.every((unit) => /(^| )TZ=/.test(unit("Environment").join(" ")));
  const zone = /zoneinfo\/(.+)/.exec(readLink("/etc/localtime"))?.[1] ?? readZoneRule();
  const forwarding = Object.entries(isRouter(units, sample) ? FORWARDING : {})
    .filter(([, name]) => readSysctl(name) === "1");
  const needsLowPorts = sample.privileged.size === 0 && parseInt(readSysctl(LOWEST_PORT)) < 1024;
  return [
    ...needsLowPorts ? [needSetting("sysctl", LOWEST_PORT)] : [],
    ...hasOwnZone ? [] : [needSetting("zone", zone)],
    ...needHostNames(lines.join("\n"), files),
    ...forwarding.map(([, name]) => needSetting("sysctl", name)),
    ...forwarding.map(([traffic]) => needSetting("firewall", traffic)),
  ];
}

/** True if it has a tunnel, or no process at all, in which case the kernel does its work. */
function isRouter(units: readonly Shown[], { files, sockets }: Sample): boolean {
  const devices = [...files.keys(), ...units.flatMap((unit) => unit("DeviceAllow"))];
  return devices.some((path) => TUNNEL.test(path)) ||
    readWhole("/proc/net/netlink").matchAll(XFRM_SOCKET).some(([, id = ""]) => sockets.has(id)) ||
    units.every((unit) => unit("SubState").includes("exited"));
}

/** Returns the names of /etc/hosts that are words of the text, or of one of the files. */
export function needHostNames(text: string, files: Iterable<string>): Requirement[] {
  const hosts = readHosts("/etc/hosts");
  if (hosts === null) return [];
  const names = [...hosts.search(text), ...[...files].flatMap((path) => hosts.scan(path) ?? [])];
  return names.map((name) => needSetting("hosts", name));
}

/** The lines for this host itself are its identity, and their names are never searched for. */
const readHosts = cacheByFile((path) => {
  const self = Deno.hostname().toLowerCase().replace(/\..*/, "");
  const isSelf = (name: string) => name.split(".")[0] === self;
  const addresses = new Map<string, readonly string[]>();
  const own = new Set([self]);
  for (const line of readWhole(path).toLowerCase().split("\n")) {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().split(/\s+/);
    const isIdentity = names.some(isSelf) && !names.includes("localhost");
    for (const name of names) {
      if (isIdentity || isSelf(name) || /^(localhost|ip6-)/.test(name)) own.add(name);
      addresses.set(name, [...new Set([...addresses.get(name) ?? [], address])].sort());
    }
  }

  const search = (text: string) =>
    [...new Set(text.toLowerCase().replace(/(^|\s)#.*/gm, "").match(/\w+([.-]+\w+)*/g))]
      .filter((word) => addresses.has(word) && !own.has(word));
  return { addresses, own, search, scan: cacheByFile((file) => search(readText(file))) };
});

/** Returns this host's value, which is empty if it has none. */
export function readSetting({ type, name, value }: Setting, firewall: HostFirewall): string {
  switch (type) {
    case "zone":
      return readZoneRule();
    case "hosts": {
      const hosts = readHosts("/etc/hosts");
      return hosts?.own.has(name) ? value : hosts?.addresses.get(name)?.join(" ") ?? "";
    }
    case "mode":
    case "log":
      return readPermissions(name);
    case "sysctl":
      return [...Object.values(FORWARDING), LOWEST_PORT].includes(name) ? readSysctl(name) : "";
    default:
      return summarizeFirewall(firewall, name);
  }
}

/** A zone's file ends with its present rule, which all names of that zone share: tzfile(5). */
function readZoneRule(): string {
  return (readWhole("/etc/localtime").split("\n").at(-2) ?? "UTC0").replace(/^GMT0$/, "UTC0");
}

function readSysctl(name: string): string {
  return readWhole(`/proc/sys/${name.replaceAll(".", "/")}`).trim();
}

function readWhole(path: string): string {
  return attempt(() => Deno.readTextFileSync(path)) ?? "";
}

/** Lists the rules of nftables, and of both kinds of iptables. */
export async function readFirewall(): Promise<HostFirewall> {
  // Sets of banned addresses can be huge, so their elements are listed only for the sake of ports.
  const terse = await listRules("nft", "--stateless", "--terse", "list", "ruleset");
  const hasPortSets = /dport (!= )?@/.test(terse ?? "");
  const native = hasPortSets ? await listRules("nft", "--stateless", "list", "ruleset") : terse;
  const chains = parseNftRuleset(native ?? "");

  for (const family of ["ip", "ip6"]) {
    // nft cannot show all matches of iptables, so these chains take the place of their namesakes.
    if (native?.includes(`table ${family} `) !== false) {
      chains.push(...parseIptables(await listRules(`${family}tables-nft-save`) ?? "", family));
    }
    if (readWhole(`/proc/net/${family}_tables_names`) === "") continue;
    const legacy = await listRules(`${family}tables-legacy-save`);
    chains.push(...parseIptables(legacy ?? "", `${family} legacy`));
  }

  const addresses = Deno.networkInterfaces().map(({ address }) => address);
  return { chains, addresses: new Set(addresses.filter((each) => !/^(127\.|::1$)/.test(each))) };
}

/** Returns null if the program is not installed. It prints nothing if the kernel lacks its tables. */
async function listRules(...command: readonly string[]): Promise<string | null> {
  const result = await resultOf(command, BOUNDS).catch((error) => {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  });
  if (result?.out.endsWith(" bytes in total)\n")) throw new Error("The firewall is too large");
  const isFailure = result?.code && !/not (supported|permitted)|Invalid argument/.test(result.err);
  if (isFailure && command[0] === "nft") throw new Error(`${command[0]}: ${result.err.trim()}`);
  return result?.out ?? null;
}
