/**
 * Tells the administrator in advance what happens to resources when maintenance of a node begins or
 * ends.
 *
 * @module
 */
import { firstOf } from "../../base/text/first_of.ts";
import { migratesLive } from "../../ha/kinds.ts";
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { tellDependents } from "./ordering.ts";

/** Maximum number of resources that a message names; further ones are only counted. */
const NAMED_MAX = 8;

/** The status of a resource, with its definition from `ha/resources.cfg`. */
type Resource = Pick<ResourceStatus, "id" | "node" | "home" | "state" | "wanted"> & {
  readonly properties: Readonly<Record<string, string>>;
};

/**
 * Before a node is drained: lists the resources on other nodes that restart, because they depend on
 * a resource on this node. Warns if its own resources have nowhere to go.
 */
export async function tellEmptied(cli: Cli, node: string): Promise<void> {
  const here = (await resourcesOf(cli)).filter((each) => each.node === node);
  await tellDependents(cli, here.map(({ id }) => id), "moves");
  await warnIfLastNode(cli, node, here.filter((each) => !isIdle(each)));
}

/** Warns if maintenance keeps the other nodes from taking these resources. */
async function warnIfLastNode(cli: Cli, node: string, running: readonly Resource[]): Promise<void> {
  if (running.length === 0) return;
  const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
  const others = nodes.filter(({ name }) => name !== node);
  const drained = others.find(({ state }) => state === "maintenance");
  if (drained === undefined || others.some(({ state }) => state === "online")) return;

  const names = firstOf(running.map(({ id }) => id), NAMED_MAX);
  cli.print.note(
    `warning: ${names} cannot leave "${node}", because "${drained.name}" is in maintenance, and no ` +
      `other node is online; to make room, run pentad node maintenance ${drained.name} off`,
  );
}

/**
 * Before a node leaves its cluster: names the resources that move to other nodes first, which may
 * take a while.
 */
export async function tellLeaving(cli: Cli, node: string): Promise<void> {
  // Ignore errors: a node must be able to leave even if its daemon cannot list the resources.
  const all = await resourcesOf(cli).catch(() => []);
  const here = all.filter((each) => each.node === node && !isIdle(each));
  if (here.length === 0) return;
  cli.print.note(
    `first moving these resources to other nodes: ${firstOf(here.map(({ id }) => id), NAMED_MAX)}`,
  );
}

function isIdle({ state }: Resource): boolean {
  return state === "stopped" || state === "error";
}

/** Before a node leaves maintenance, tells the user which resources will move back to it. */
export async function tellReturning(
  cli: Cli,
  { node, stay }: { readonly node: string; readonly stay: boolean },
): Promise<void> {
  const back = returning(await resourcesOf(cli), node);
  if (back.length === 0) return;
  const names = firstOf(back.map(({ id }) => id), NAMED_MAX);
  if (stay) {
    return cli.print.note(
      `these resources were moved away from "${node}", and will not return to it: ${names}`,
    );
  }
  const restarts = back.some(({ id }) => !migratesLive(id));
  const how = restarts ? "stopped and restarted there" : "migrated live where possible";
  cli.print.note(
    `these resources will return to "${node}" immediately (${how}): ${names}; use --stay to ` +
      `leave them where they are`,
  );
  await tellDependents(cli, back.map(({ id }) => id), "moves");
}

/**
 * Selects the resources that were moved away from a node and will return once the node accepts
 * resources again.
 */
export function returning(resources: readonly Resource[], node: string): readonly Resource[] {
  return resources.filter(({ home, wanted, properties }) =>
    home === node && wanted === "started" && properties.failback !== "0"
  );
}

async function resourcesOf(cli: Cli): Promise<readonly Resource[]> {
  return (await cli.client.get<{ resources: readonly Resource[] }>("/v1/ha/resources")).resources;
}
