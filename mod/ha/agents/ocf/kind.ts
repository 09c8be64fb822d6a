/** The kind `ocf`: an agent of the Open Cluster Framework. @module */
import { nameServerUnit } from "../../../base/databases/package_units.ts";
import type { ResourceId } from "../../../base/id.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { FreezeTarget } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import { agentFault } from "../exec/exec_client.ts";
import { INSTANCES } from "../property.ts";
import type { LogSource, ResourceKind, WrittenProperties } from "../resource_kind.ts";
import { exclusiveMount } from "../systemd/boot.ts";
import { OcfDriver } from "./ocf_driver.ts";
import { findOwnMount } from "./own_mount.ts";
import { engineOf } from "./promotable.ts";
import { inspectAgent, providedByAgent } from "./readiness.ts";

const PARAMETERS_MAX = 100;
const CHECK_LEVEL_MAX = 100;
/** Agents of addresses, replicated disks and virtual machines. */
const EXCLUSIVE_AGENTS = ["IPaddr", "IPaddr2", "IPv6addr", "drbd", "VirtualDomain", "Xen"];

export const ocfKind: ResourceKind<OcfAction> = {
  name: "ocf",
  summary: "agent",
  position: 3,
  properties: {
    agent: {
      type: "text",
      description: "ocf: the agent as PROVIDER:TYPE",
      option: {
        flags: "--agent <provider:type>",
        help: "ocf: agent, such as heartbeat:Filesystem",
      },
      appliesAtStart: true,
      choosesProgram: true,
    },
    params: {
      type: "words",
      description: "ocf: agent parameters as NAME=VALUE pairs, quoted as in a shell",
      option: {
        flags: "--param <name=value...>",
        help: "ocf: agent parameters; in ha set, NAME= removes a parameter, and unlisted ones " +
          "are kept",
      },
      appliesAtStart: true,
      choosesProgram: true,
    },
    check_level: {
      type: "integer",
      min: 0,
      max: CHECK_LEVEL_MAX,
      option: {
        flags: "--check-level <n>",
        help: "ocf: how thoroughly the agent checks the resource (OCF_CHECK_LEVEL)",
      },
      appliesAtStart: true,
    },
    instances: INSTANCES,
  },
  timeouts: { start: null, stop: null, monitor: null },
  feature: null,
  read: (_name, properties) => readOcf(properties),
  whyOnlyOnce,
  refusal: agentFault,
  startSettings: (action) => [action.provider, action.type, action.checkLevel, sorted(action)],
  identity: (action) => [action.provider, action.type, sorted(action)],
  preparesStop: (action) => engineOf(action) !== null || findOwnMount(action)?.type === "ext4",
  restartsAtOnce: (action) => engineOf(action) !== null,
  endpoint: ({ parameters }) => parameters.ip ?? parameters.directory ?? null,
  inspect: inspectAgent,
  logSource,
  provides: providedByAgent,
  freezeTarget: findFreezeTarget,
  driver: (ports) => new OcfDriver(ports.process),
  hasSlowChecks: true,
  // Not `isProbedWhileRunning`, because some agents' probes are expensive.
  isProbed: true,
  isAdoptable: true,
};

function whyOnlyOnce(action: OcfAction): string | null {
  if (engineOf(action) !== null) return "a database has one writer; see pentad database add";
  if (exclusiveMount(action) !== null) {
    return "only a cluster file system, such as gfs2 or ocfs2, can be mounted on several nodes";
  }
  const isExclusive = EXCLUSIVE_AGENTS.includes(action.type);
  return isExclusive ? `a resource of the agent ${action.type} must run on one node only` : null;
}

/** Agents that let the administrator choose the service's log call that `logfile` or `log`. */
function logSource(action: OcfAction): LogSource {
  const engine = engineOf(action);
  if (engine !== null) return { from: "database", engine, action };
  const path = action.parameters.logfile ?? action.parameters.log ?? "";
  const isFile = path.startsWith("/") && !path.startsWith("/dev/");
  return isFile ? { from: "file", path } : { from: "start-output" };
}

function sorted({ parameters }: OcfAction): readonly (readonly [string, string])[] {
  return Object.entries(parameters).sort(([a], [b]) => a < b ? -1 : 1);
}

export function readOcf(properties: WrittenProperties): OcfAction | string {
  const agent = properties.get("agent") ?? "";
  const match = /^(?:ocf:)?([A-Za-z0-9][\w.-]{0,63}):([A-Za-z0-9][\w.-]{0,63})$/.exec(agent);
  if (match === null) return `agent "${agent}" must be PROVIDER:TYPE, such as heartbeat:IPaddr2`;
  const [, provider = "", type = ""] = match;
  const words = splitWords(properties.get("params") ?? "");
  if (words === null) return "a quote in params is not closed";
  if (words.length > PARAMETERS_MAX) return `there are more than ${PARAMETERS_MAX} params`;
  const parameters: Record<string, string> = {};
  for (const [at, word] of words.entries()) {
    const [, name, value = ""] = /^((?!__)[A-Za-z_]\w{0,63})=([^]*)$/.exec(word) ?? [];
    // Do not quote the invalid word in the error: it may be part of a password with a space in it.
    if (name === undefined) {
      return `word ${at + 1} of params is not of the form NAME=VALUE; quote values with spaces`;
    }
    if (Object.hasOwn(parameters, name)) return `params contains "${name}" twice`;
    // deno-lint-ignore no-control-regex
    if (/\u0000/.test(value)) return `"${name}" in params contains a NUL character`;
    parameters[name] = value;
  }
  const level = properties.get("check_level") ?? "0";
  if (!/^\d{1,3}$/.test(level) || Number(level) > CHECK_LEVEL_MAX) {
    return `check_level "${level}" is not a number from 0 to ${CHECK_LEVEL_MAX}`;
  }
  return { kind: "ocf", provider, type, parameters, checkLevel: Number(level) };
}

/** Only databases and mounts can pause: any other agent may have set up a server in the kernel. */
function findFreezeTarget(action: OcfAction, id: ResourceId): FreezeTarget | null {
  if (engineOf(action) !== null) {
    return { by: "unit", unit: nameServerUnit(id.slice("ocf:".length)) };
  }

  const { device = "", options = "" } = action.parameters;
  const isMount = action.provider === "heartbeat" && action.type === "Filesystem";
  const isLocal = device.startsWith("/dev/drbd") || options.split(",").includes("bind");
  return isMount && isLocal ? { by: "nothing" } : null;
}
