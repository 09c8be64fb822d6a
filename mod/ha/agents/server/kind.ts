/** The kind `server`: a whole machine's files, which boot as a system container. @module */
import { PROBE_MS } from "../../../base/probe_history.ts";
import { SERVER_PROGRAMS, serverUnit, UNIFIED_CGROUPS } from "../../../base/server/boot.ts";
import { needFile, needProgram } from "../../readiness/files.ts";
import type { Inspection } from "../../readiness/inspection.ts";
import { ADDRESS, INTERFACE } from "../ip/kind.ts";
import { inspectIp } from "../ip/readiness.ts";
import { NETWORK_GATE } from "../property.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { findServerExit, readServer, type ServerAction } from "./server.ts";
import { SERVER_TIMEOUTS, ServerDriver } from "./server_driver.ts";

export const serverKind: ResourceKind<ServerAction> = {
  name: "server",
  summary: "whole server",
  properties: {
    address: ADDRESS,
    interface: INTERFACE,
    inner_interface: {
      type: "text",
      description: "server: the name of its network interface; default: eth0",
      option: { flags: "--inner-interface <name>" },
      appliesAtStart: true,
    },
    mac: {
      type: "text",
      description: "server: its MAC address; default: derived from its name and address",
      option: { flags: "--mac <address>" },
      appliesAtStart: true,
    },
    addressing: {
      type: "choice",
      choices: ["own", "static"],
      description: "server: own: it configures its network itself (default); static: pentad does",
      option: { flags: "--addressing <mode>" },
      appliesAtStart: true,
    },
    gateway: {
      type: "text",
      description: "server: its default router, with static addressing",
      option: { flags: "--gateway <ip>" },
      appliesAtStart: true,
    },
    dns: {
      type: "text",
      description: "server: the name servers for its systemd-resolved, with static addressing",
      option: { flags: "--dns <ip,...>" },
      appliesAtStart: true,
    },
    privileges: {
      type: "choice",
      choices: ["none", "host"],
      description: "server: none: it has a user namespace (default); host: its root is the host's",
      option: { flags: "--privileges <level>" },
      appliesAtStart: true,
    },
    network_gate: NETWORK_GATE,
  },
  timeouts: SERVER_TIMEOUTS,
  read: readServer,
  startSettings: (action) => {
    const { address, mac, innerInterface, staticNetwork: network } = action;
    const assigned = [network?.prefix, network?.gateway, network?.dns];
    return [address, action.interface, mac, innerInterface, ...assigned, action.isPrivileged];
  },
  identity: ({ address }) => [address],
  endpoint: ({ address }) => address,
  inspect: inspectServer,
  logSource: ({ name }) => ({ from: "journal", unit: serverUnit(name) }),
  prepareMs: () => PROBE_MS,
  findExit: findServerExit,
  freezeTarget: ({ name }) => ({ by: "unit", unit: serverUnit(name) }),
  driver: (ports) => new ServerDriver(ports),
  hasOwnCommand: true,
  reportsBoot: true,
  hasSlowChecks: true,
};

function inspectServer(action: ServerAction, host: Inspection): void {
  for (const [program, name] of Object.entries(SERVER_PROGRAMS)) {
    const remedy = `install the package ${name}`;
    needProgram(host, program, { path: host.ports.inspection.path, remedy });
  }
  const { path, ...obstacle } = UNIFIED_CGROUPS;
  needFile(host, path, { cause: "cgroup-v1", ...obstacle });
  inspectIp({ ...action, kind: "ip", prefix: null, probe: true }, host);
}
