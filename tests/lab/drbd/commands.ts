/** Runs pentad's commands for replicated disks in the lab, and waits for their effects. @module */
import { parseDisk, type ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { must, until } from "../../../scripts/lab/shell.ts";
import type { LabNode } from "../lab_node.ts";
import { LATE_SECONDS, TIMING, type Trio } from "../trio.ts";

/** Maximum time until a node writes again. */
export const BACK_SECONDS = 2 * LATE_SECONDS + (TIMING.deadMs + TIMING.fenceWaitMs) / 1000;

/** Runs pentad's command for a node; the words are a shell's. */
export type Command = (words: string) => Promise<string>;

/**
 * The command runs on this machine, where it starts ten times as fast, and reaches the node through
 * a forwarded socket. A command that looks at its own host needs {@link commandInside}.
 */
export async function commandOn({ host }: LabNode, { lab }: Trio): Promise<Command> {
  await lab.pentad();
  // The hosts copy the cache in the shared directory, so nothing may write to that one.
  const env = ["env", `PENTAD_CACHE=${lab.folder}/cache`, "NO_COLOR=1"];
  return async (words) => {
    const socket = await host.forward("/run/pentad/api.sock");
    const script = `exec "$0" --socket "$1" --wait 300 ${words}`;
    const out = await must(...env, "sh", "-c", script, `${lab.share}/pentad`, socket);
    return out.replace(/\n$/, "");
  };
}

/** The command runs on the node's host. */
export async function commandInside({ host }: LabNode, { lab }: Trio): Promise<Command> {
  const pentad = (await lab.pentad()).join(" ");
  return (words) => host.must(`${pentad} --wait 300 ${words}`);
}

export async function removeDisk(command: Command, disk = "data"): Promise<void> {
  await command(`ha remove disk:${disk}`);
  await until("the disk can be removed", LATE_SECONDS, async () => {
    return await command(`disk remove ${disk}`).then(() => true, () => false);
  });
}

/** Waits until the disk may be written to on one of these nodes. */
export async function writer(
  trio: Trio,
  nodes: readonly LabNode[],
  name = "data",
): Promise<LabNode> {
  const limit = LATE_SECONDS + (TIMING.deadMs + TIMING.fenceWaitMs) / 1000;
  let found: LabNode | undefined;
  await until("the disk is in use", limit, async () => {
    const { resources = [] } = await (nodes[0] ?? trio.nodes[0]).status() ?? {};
    const disk = resources.find(({ id, state }) => id === `disk:${name}` && state === "started");
    found = nodes.find(({ name }) => name === disk?.node);
    return found !== undefined;
  });
  return found ?? trio.nodes[0];
}

/** Waits until `pentad disk list` reports this state for the copies. */
export async function current(trio: Trio, wanted: string, name = "data"): Promise<void> {
  const node = trio.nodes.find(({ host }) => host.pid() !== null) ?? trio.nodes[0];
  const path = `/v1/config/ha/disks/${name}`;
  await until(`current: ${wanted}`, 2 * LATE_SECONDS, async () => {
    const answer = await node.api("GET", path).catch(() => null);
    const { current = [], sole } = answer?.ok ? await answer.json() : {};
    if (current.length === 2 && (sole !== undefined || await hasSoleOwner(node))) return false;
    return (current.length === 2 ? "both" : `only ${current.join()}`) === wanted;
  });
}

/** A node stays the sole owner for a moment after a resynchronization, and is not taken over then. */
async function hasSoleOwner(node: LabNode): Promise<boolean> {
  const status = await node.ask("GET", "/v1/config/ha/manager_status").catch(() => null);
  return Object.values(status?.nodes ?? {}).some((entry) => Object(entry).sole !== undefined);
}

/** Waits until the record of a disk, as this node has it, satisfies `wanted`, and returns it. */
export async function untilRecord(
  node: LabNode,
  { name, what }: { readonly name: string; readonly what: string },
  wanted: (disk: ReplicatedDisk) => boolean,
): Promise<ReplicatedDisk> {
  let last: ReplicatedDisk | null = null;
  const found = Promise.withResolvers<ReplicatedDisk>();
  await until(what, 2 * LATE_SECONDS, async () => {
    const answer = await node.api("GET", `/v1/config/ha/disks/${name}`).catch(() => null);
    last = answer?.ok ? parseDisk(await answer.bytes()) : null;
    if (last === null || !wanted(last)) return false;
    found.resolve(last);
    return true;
  }).catch((error) => {
    throw new Error(`${error.message}: ${JSON.stringify(last)}`);
  });
  return await found.promise;
}
