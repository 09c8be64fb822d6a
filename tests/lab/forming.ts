/**
 * The steps that turn two lab hosts into a cluster, and the third into its witness server.
 *
 * @module
 */
import type { ProfileName } from "../../mod/base/timing.ts";
import type { StatusDocument } from "../../mod/node/view.ts";
import type { Lab } from "../../scripts/lab/lab.ts";
import { type LabNode, LUN } from "./lab_node.ts";

/** A starting node loads its keeper and its disk process: half a minute on a slow machine. */
export const BEGIN_SECONDS = 240;
/** 256 MiB is not enough for a daemon with its database, archive, keeper and disk process. */
export const MEMORY = "512M";
const WITNESS_PORT = 5407;
const WITNESS_FOLDER = "/disk/witness";

/** Starts both nodes and joins them. Unless they are `local`, the array must export its LUN. */
export async function formPair(
  nodes: readonly [LabNode, LabNode],
  { profile, local }: { readonly profile: ProfileName; readonly local: boolean },
): Promise<void> {
  for (const node of nodes) await node.install({ local });
  await Promise.all(nodes.map((node) => node.start()));
  for (const node of nodes) await node.until("the daemon answers", () => true, BEGIN_SECONDS);
  const [a, b] = nodes;
  const disk = local ? {} : { disk: LUN };
  await a.ask("POST", "/v1/init", { name: "lab", profile, ...disk }, BEGIN_SECONDS);
  const { ticket } = await a.ask("POST", "/v1/join/tickets", {});
  await b.ask("POST", "/v1/join", { ticket, ...disk }, BEGIN_SECONDS);
}

/** True if both nodes are online and vote, and this one holds its lease and is armed. */
export function isWhole({ config, quorate, nodes, guard, armed }: StatusDocument): boolean {
  return config.writable && quorate && guard.state === "held" && armed && nodes.length === 2 &&
    nodes.every(({ state, role }) => state === "online" && role === "voter");
}

/** True if the node has no complaint about its shared disk. */
export function usesDisk({ streams }: StatusDocument): boolean {
  return streams.find(({ name }) => name === "storage")?.state === "ok";
}

/** Starts the witness server on h3, as its unit does at each boot. */
export async function serveWitness(lab: Lab): Promise<void> {
  const serve = await witnessCommand(lab, `serve --listen ${WITNESS_PORT}`);
  await lab.host(3).must(`setsid ${serve} < /dev/null >> /lab/witness.log 2>&1 &`);
}

/** Makes the server on h3 the witness of the node's cluster. */
export async function useWitness(lab: Lab, node: LabNode): Promise<void> {
  const asked = await witnessCommand(lab, `ticket --address ${lab.network.address("h3", 1)}`);
  const ticket = /pentad-witness-\S+/.exec(await lab.host(3).must(asked))?.[0] ?? "";
  const place = { kind: "ticket", ticket };
  await node.ask("PUT", "/v1/storage/witness/place", { place, commit: true }, BEGIN_SECONDS);
}

async function witnessCommand(lab: Lab, words: string): Promise<string> {
  return `${(await lab.pentad()).join(" ")} witness ${words} --state ${WITNESS_FOLDER}`;
}
