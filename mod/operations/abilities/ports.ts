/** The TCP ports on which the hosts must reach each other. Pure. @module */
import { hostOf, parseAddress } from "../../base/address.ts";
import type { Member } from "../../base/cluster/cluster.ts";
import {
  databasePath,
  databaseResource,
  parseDatabase,
} from "../../base/cluster/replicated_database.ts";
import { parseIp } from "../../base/ip.ts";
import { type Engine, engineOf } from "../../ha/mod.ts";
import { readAction } from "../../ha/kinds.ts";
import { readDisk } from "../disks/stored.ts";
import { resourceIn } from "../files/definitions.ts";
import type { Ground } from "../operation.ts";

export type Members = readonly Pick<Member, "name" | "peer" | "links">[];

/** No node can have this name. */
export const WITNESS = "the witness";
export const PEERS = "configuration";

/** The parameter with each server's port, and its default. */
const SERVER_PORTS: Readonly<Record<Engine, readonly [string, number]>> = {
  postgresql: ["pgport", 5432],
  mariadb: ["replication_port", 3306],
  redis: ["port", 6379],
};

/** One direction of a connection. */
export interface Flow {
  readonly from: string;
  readonly to: string;
  /** The address of `from`, if that is known. */
  readonly source: string | null;
  readonly host: string;
  readonly port: number;
  readonly purpose: string;
}

interface Replication {
  readonly nodes: readonly string[];
  readonly port: number;
  /** By default, a node's peer address. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
}

export function listFlows(
  purpose: string,
  { nodes, port, addresses = {} }: Replication,
  members: Members,
): Flow[] {
  const ends = members.filter(({ name }) => nodes.includes(name))
    .map(({ name, peer }) => ({ name, host: addresses[name] ?? hostOf(peer) }));
  return ends.flatMap((from) =>
    ends.filter((to) => to !== from).map(({ name: to, host }) => (
      { from: from.name, to, source: parseIp(from.host) && from.host, host, port, purpose }
    ))
  );
}

/** Any address may come to these ports, because a host that joins has to. */
export function listClusterFlows(members: Members, witness: string | null): Flow[] {
  const server = { name: WITNESS, peer: /^witness:([^/]+)/.exec(witness ?? "")?.[1] ?? "" };
  return [...members, server].flatMap(({ name: to, peer }) => {
    const { hostname: host, port } = parseAddress(peer) ?? {};
    if (host === undefined || port === undefined) return [];
    const purpose = to === WITNESS ? "its vote" : PEERS;
    return members.filter(({ name }) => name !== to)
      .map(({ name: from }) => ({ from, to, source: null, host, port, purpose }));
  });
}

export function listDataFlows(ground: Ground, members: Members): Flow[] {
  const { disks = [], databases = [] } = ground.status;
  return [
    ...disks.flatMap(({ name }) => {
      const disk = readDisk(ground.files, name);
      return disk === null ? [] : listFlows(`disk ${name}`, disk, members);
    }),
    ...databases.flatMap(({ name, nodes }) => {
      const port = findServerPort(ground, name);
      const { addresses } =
        parseDatabase(ground.files.read(databasePath(name)) ?? new Uint8Array()) ?? {};
      return port === null
        ? []
        : listFlows(`database ${name}`, { nodes, port, addresses }, members);
    }),
  ];
}

function findServerPort(ground: Ground, name: string): number | null {
  const properties = resourceIn(ground, databaseResource(name));
  const action = properties && readAction({ kind: "ocf", name }, properties);
  if (typeof action === "string" || action?.kind !== "ocf") return null;
  const engine = engineOf(action);
  if (engine === null) return null;
  const [parameter, usual] = SERVER_PORTS[engine];
  return parseAddress(`localhost:${action.parameters[parameter] ?? usual}`)?.port ?? null;
}
