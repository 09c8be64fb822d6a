/** Watches the HA manager of Proxmox VE through the files in which it keeps its state. @module */
import type { NodeState, Observer, Sight } from "./observer.ts";

/** The states of nodes in `ha/manager_status` that do not indicate a failure. */
const STATES: Readonly<Record<string, NodeState>> = { online: "online", maintenance: "idle" };
/** The states in which a resource runs on its node. */
const RUNNING: readonly string[] = ["started", "migrate", "relocate", "request_stop"];

export function proxmoxObserver(folder: string): Observer {
  return {
    needsPrograms: false,
    async look() {
      const [members, status] = await Promise.all(
        [".members", "ha/manager_status"].map((name) => Deno.readTextFile(`${folder}/${name}`)),
      );
      return sightOf(JSON.parse(members ?? ""), JSON.parse(status ?? ""));
    },
  };
}

interface Members {
  readonly cluster?: { readonly quorate?: number };
  readonly nodelist?: Readonly<Record<string, { readonly online?: number }>>;
}

interface ManagerStatus {
  readonly node_status?: Readonly<Record<string, string>>;
  readonly service_status?: Readonly<
    Record<string, { readonly node?: string; readonly state?: string }>
  >;
}

/** Parses `.members` and `ha/manager_status`. */
export function sightOf(
  { cluster, nodelist = {} }: Members,
  { node_status: nodes = {}, service_status: services = {} }: ManagerStatus,
): Sight {
  return {
    nodes: Object.fromEntries(
      Object.entries(nodelist).map(([node, { online }]) => {
        return [node, online === 1 ? STATES[nodes[node] ?? "online"] ?? "lost" : "lost"];
      }),
    ),
    services: Object.fromEntries(
      Object.entries(services).map(([id, { node, state = "" }]) => {
        const isOn = node !== undefined && RUNNING.includes(state) && nodelist[node]?.online === 1;
        return [id, isOn ? [node] : []];
      }),
    ),
    isQuorate: cluster?.quorate === 1,
  };
}
