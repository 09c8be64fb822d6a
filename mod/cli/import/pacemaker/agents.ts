/** Finds the resource kind that is equivalent to a Pacemaker agent. @module */
import { formatIp, isHostAddress, parseIp } from "../../../base/ip.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import type { CibValue } from "./values.ts";

/** A resource agent and its parameters, as they appear in Pacemaker's configuration (CIB). */
export interface CibAgent {
  readonly id: string;
  readonly standard: string;
  readonly provider: string;
  readonly type: string;
  readonly parameters: ReadonlyMap<string, CibValue>;
}

/** The pentad equivalent of an agent, or the reason why there is none. */
export type Counterpart =
  | {
    readonly outcome: "written";
    readonly kind: string;
    readonly properties: Readonly<Record<string, string>>;
    readonly remark?: string;
  }
  | { readonly outcome: "by hand" | "none"; readonly here: string };

/** IPaddr2 parameters that `ip` resources also support. */
const ADDRESS: readonly string[] = ["ip", "cidr_netmask", "nic"];
/** Parameters that are for Pacemaker's fencer, not for the agent. */
const FOR_FENCER = /^(pcmk_|action$|priority$|delay$|pcmk$|stonith-timeout$)/;
/** Former names of the parameters of fence agents. */
const RENAMED: Readonly<Record<string, string>> = {
  ipaddr: "ip",
  login: "username",
  port: "plug",
  passwd: "password",
};
const SECRET = /^pass/;

/** Returns the pentad equivalent of an agent. */
export function counterpartOf(agent: CibAgent): Counterpart {
  const { standard, provider, type } = agent;
  switch (standard) {
    case "ocf":
      if (provider === "pacemaker" && type === "remote") {
        return { outcome: "none", here: "every pentad node runs the same daemon: use pentad join" };
      }
      return /^IPaddr2?$/.test(type) ? addressOf(agent) : ofAgent(agent);
    case "systemd":
      return { outcome: "written", kind: "systemd", properties: { unit: type } };
    case "service":
    case "lsb":
      return {
        ...{ outcome: "written", kind: "systemd", properties: { unit: type } },
        ...(standard === "lsb" &&
          { remark: "systemd generates a unit from the script in /etc/init.d" }),
      };
    case "stonith":
      return fenceDevice(agent);
    default:
      return { outcome: "none", here: `pentad does not run agents of the class "${standard}"` };
  }
}

function ofAgent({ provider, type, parameters }: CibAgent): Counterpart {
  const odd = [...parameters.keys()].find((name) => !/^(?!__)[A-Za-z_]\w{0,63}$/.test(name));
  if (odd !== undefined) {
    return { outcome: "none", here: `"${odd}" is not a valid parameter name` };
  }
  const words = [...parameters.values()].map(({ name, value }) => `${name}=${shellWord(value)}`);
  const isContainer = ["docker", "podman"].includes(type);
  return {
    ...{ outcome: "written", kind: "ocf" },
    properties: {
      agent: `${provider}:${type}`,
      ...(words.length > 0 && { params: words.join(" ") }),
    },
    ...(isContainer && { remark: "a container resource also pulls the image on every node" }),
  };
}

/**
 * Converts an IP address agent to an `ip` resource if its parameters allow it, otherwise to an
 * `ocf` resource. `ip` is preferred, because pentad removes such an address even if the daemon has
 * crashed.
 */
function addressOf(agent: CibAgent): Counterpart {
  const value = (name: string) => agent.parameters.get(name)?.value;
  const bytes = parseIp(value("ip") ?? "");
  const isPlain = [...agent.parameters.keys()].every((name) => ADDRESS.includes(name));
  if (bytes === null || !isHostAddress(bytes) || !isPlain) return ofAgent(agent);
  const [mask, nic] = [value("cidr_netmask"), value("nic")];
  return {
    ...{ outcome: "written", kind: "ip" },
    properties: {
      address: formatIp(bytes),
      ...(mask !== undefined && mask !== "" && { cidr: prefixOf(mask) }),
      ...(nic !== undefined && nic !== "" && { interface: nic.split(":")[0] ?? nic }),
    },
  };
}

/** Converts `255.255.255.0` to `24`. */
function prefixOf(mask: string): string {
  const bytes = parseIp(mask);
  if (bytes === null) return mask;
  return String([...bytes].map((byte) => byte.toString(2)).join("").replaceAll("0", "").length);
}

function fenceDevice({ type, parameters }: CibAgent): Counterpart {
  if (/sbd$/.test(type)) {
    const here =
      "a shared witness disk also provides fencing: run pentad storage witness set PLACE";
    return { outcome: "by hand", here };
  }
  if (/^fence_(scsi|mpath)$/.test(type)) {
    const here = 'pentad registers itself on the shared disks listed under "disks" in the settings';
    return { outcome: "by hand", here };
  }
  if (!type.startsWith("fence_")) {
    const here =
      `use the fence agent for the same device: find it with man -k fence_, then run pentad node ` +
      "fence-device add";
    return { outcome: "by hand", here };
  }
  const { nodes, plug } = targetsOf(parameters);
  const own = [...parameters.values()].filter(({ name }) => !FOR_FENCER.test(name))
    .map(({ name, value }) => ({ name: RENAMED[name] ?? name, value }));
  const words = own.filter(({ name }) => !SECRET.test(name))
    .map(({ name, value }) => `${name}=${shellWord(value)}`);
  const secrets = own.some(({ name }) => SECRET.test(name)) ? ["--secrets"] : [];
  const commands = nodes.map((node) => {
    const outlet = plug.get(node);
    const all = [...words, ...(outlet === undefined ? [] : [`plug=${outlet}`]), ...secrets];
    return `pentad node fence-device add ${node} --agent ${type} ${all.join(" ")}`.trim();
  });
  return { outcome: "by hand", here: commands.join("; ") };
}

/**
 * Returns the nodes that a fence device controls and, if the device has several outlets, each
 * node's outlet.
 */
function targetsOf(parameters: ReadonlyMap<string, CibValue>): {
  readonly nodes: readonly string[];
  readonly plug: ReadonlyMap<string, string>;
} {
  const words = (name: string) =>
    (parameters.get(name)?.value ?? "").split(/[\s,;]+/).filter((word) => word !== "");
  const plug = new Map(
    words("pcmk_host_map").map((word) => {
      const at = word.search(/[:=]/);
      return [word.slice(0, at), word.slice(at + 1)] as const;
    }),
  );
  const listed = words("pcmk_host_list");
  const nodes = listed.length > 0 ? listed : [...plug.keys()];
  return { nodes: nodes.length > 0 ? nodes : ["NODE"], plug };
}
