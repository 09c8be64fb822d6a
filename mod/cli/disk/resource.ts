/**
 * Manages a disk's HA resource and the rule that keeps it on the nodes with a copy. Also removes
 * the file that describes the disk.
 *
 * @module
 */
import { withAdoption } from "../../api/imported_sections.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { untilSettled } from "../client/outcome.ts";
import { editTreeFile, removeTreeFile } from "../client/tree_file.ts";

/**
 * Time limit for taking over a DRBD disk that is in use. It leaves time for retries: each node
 * checks whether it is the disk's writer, and repeats a failed check after a minute.
 */
const ADOPT_MS = 300_000;

/** Creates and starts a disk's HA resource, restricted to `nodes`, which have the disk's copies. */
export async function addResource(cli: Cli, name: string, nodes: readonly string[]): Promise<void> {
  const path = await addStopped(cli, name, nodes);
  await cli.client.change("PATCH", path, { json: { state: "started" }, limitMs: cli.waitMs });
}

/**
 * Creates the HA resource for an existing DRBD disk, restricted to `nodes`. If one of them is
 * already writing to the disk, that node remains the writer.
 */
export async function adoptResource(
  cli: Cli,
  name: string,
  nodes: readonly string[],
): Promise<void> {
  const path = await addStopped(cli, name, nodes);
  const mark = (former: "drbdadm" | null) => {
    const edit = (text: string) => withAdoption(text, `disk:${name}`, former);
    return editTreeFile(cli, RESOURCES_FILE, edit, `disk ${name}: adopted on its current node`);
  };
  await mark("drbdadm");
  await untilSettled(cli, path, true, ADOPT_MS);
  await mark(null);
}

/**
 * Adds a disk's HA resource and the rule that restricts it to `nodes`. The resource is added in the
 * stopped state, so that it cannot start before the rule exists. Returns the resource's URL.
 */
async function addStopped(cli: Cli, name: string, nodes: readonly string[]): Promise<string> {
  const id = `disk:${name}`;
  const post = (path: string, json: unknown) =>
    cli.client.change("POST", path, { json, limitMs: cli.waitMs });
  await post("/v1/ha/resources", { id, state: "stopped" });
  const rule = { id: ruleOf(name), kind: "node-affinity", resources: [id], nodes, strict: true };
  await post("/v1/ha/rules", rule);
  return `/v1/ha/resources/${encodeURIComponent(id)}`;
}

/**
 * Throws if the disk still has an HA resource, because removing the disk would leave that resource
 * without its data.
 */
export async function refuseResource(cli: Cli, name: string): Promise<void> {
  const { resources, disks = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const id = `disk:${name}`;
  const writer = disks.find((each) => each.name === name)?.writer ?? null;
  if (resources.some((each) => each.id === id)) {
    throw new ProblemError(
      "storage.disk-used",
      `remove its resource first: run pentad ha remove ${id}`,
    );
  }
  if (writer === null) return;
  const why = `${writer} is the writer; stop using the disk there, then run ` +
    `drbdadm secondary ${name}`;
  throw new ProblemError("storage.disk-used", why);
}

/** Removes a disk's node-affinity rule, unless it has already been removed. */
export async function removeRule(cli: Cli, name: string): Promise<void> {
  await cli.client.change("DELETE", `/v1/ha/rules/${ruleOf(name)}`, {}).catch((error) => {
    if (!isProblem(error, "ha.no-such-rule")) throw error;
  });
}

/** Updates the nodes on which the disk's resource may run, after a copy has moved. */
export async function changeRule(cli: Cli, name: string, nodes: readonly string[]): Promise<void> {
  await cli.client.change("PATCH", `/v1/ha/rules/${ruleOf(name)}`, { json: { nodes } }).catch(
    (error) => {
      if (!isProblem(error, "ha.no-such-rule")) throw error;
    },
  );
}

function ruleOf(name: string): string {
  return `disk-${name}`;
}

/** Removes the file at `path` that describes the disk, if it still has the given version. */
export async function removeRecord(
  cli: Cli,
  name: string,
  { path, version }: { readonly path: string; readonly version: number },
): Promise<void> {
  await removeTreeFile(cli, path, { version, reason: `disk ${name}: removed` });
}
