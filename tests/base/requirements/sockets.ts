/** Sockets for the tables of tests. @module */
import type { Traffic } from "../../../mod/base/requirements/inspector_calls.ts";
import type { ServerSocket } from "../../../mod/base/requirements/ports.ts";

export const NO_TRAFFIC: Traffic = {
  sockets: [],
  run: "",
  down: [],
  cpuTime: "0",
  stopped: [],
  isHeldUp: false,
  directClients: [],
};

/** Reads words such as `udp/*:53+`. A plus means IP_PKTINFO, and a question mark that it is unknown. */
export function parseSockets(text: string): ServerSocket[] {
  return [...text.matchAll(/(\w+)\/(\S+):(\d+)([+?]?)/g)].map((
    [inode, kind, host = "", port, mark],
  ) => ({
    protocol: kind as ServerSocket["protocol"],
    host,
    port: Number(port),
    inode,
    unit: "shop.service",
    pids: [7],
    queued: 0,
    isEphemeral: Number(port) >= 32_768 && Number(port) <= 60_999,
    learnsAddress: mark === "?" ? null : mark === "+",
  }));
}
