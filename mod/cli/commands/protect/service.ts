/** `pentad service`: an administrator's own work on a protected service. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError, PROBLEMS } from "../../../base/problem/problem.ts";
import { MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import { infoAt } from "../../../host/linux/fs/files.ts";
import type { ServiceStatus, StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { type OperationCall, runUnlessInterrupted } from "../../client/operation.ts";
import { fetchCommand } from "./mod.ts";
import { tellVerdict } from "./proof.ts";

const NAME_HELP = "a protected service, as pentad status names it";
/** Where a compose project's disk has the data of its volumes. */
const VOLUMES = ".compose/volumes";

export function serviceCommand(cli: Cli): CommandUnknownOpts {
  const service = new Command("service")
    .description("back up, restore or upgrade a protected service with its own tools");
  service.command("unmanage")
    .description("hand a service to you where it runs; this restarts it")
    .argument("<name>", NAME_HELP)
    .option("--no-copy", "go on without a copy of its present data")
    .option("--on <node>", "go on with the data on this node instead")
    .option("--accept-loss", "give up what only its present host has")
    .action(async (name, { copy, on: node, acceptLoss }) => {
      const input = { copy, node, accept_loss: acceptLoss };
      await runUnlessInterrupted(cli, { ...buildCall(name, "unmanage"), input }, {});
    });
  service.command("manage")
    .description("protect it again, with the data that it has now; this restarts it")
    .argument("<name>", NAME_HELP)
    .action(async (name) => {
      const { result } = await runUnlessInterrupted<{ resource: string }>(
        cli,
        buildCall(name, "manage"),
        {},
      ).catch(retitle);
      if (result !== null) await tellVerdict(cli, result.resource);
    });
  service.command("paths")
    .description("print the directories to back up; fails unless they are mounted on this host")
    .argument("<name>", NAME_HELP)
    .action(async (name) => {
      const paths = listMountedPaths(findService(await cli.client.get("/v1/status"), name));
      if (cli.print.format === "json") cli.print.json({ paths });
      else for (const path of paths) cli.print.line(path);
    });
  return service.addCommand(fetchCommand(cli));
}

/** `service manage` shares its checks, and so its codes, with `protect`. */
function retitle(error: unknown): never {
  if (!(error instanceof ProblemError)) throw error;
  const title = PROBLEMS[error.problem.code].title.replace(/^Cannot protect/, "Cannot manage");
  throw Object.assign(error, { problem: { ...error.problem, title } });
}

function buildCall(name: string, verb: string): OperationCall {
  return { method: "POST", path: `/v1/services/${encodeURIComponent(name)}/${verb}` };
}

function findService(
  { resources, services = [], databases = [] }: StatusDocument,
  given: string,
): ServiceStatus {
  const service = services.find(({ name, resource }) => [name, resource].includes(given));
  if (service !== undefined && service.directories.length > 0) return service;
  if (resources.some(({ id }) => id === `server:${service?.name}`)) {
    throw new ProblemError(
      "ha.no-paths",
      `${given} is a whole server; see pentad backup set --help`,
    );
  }
  const why = databases.some(({ name }) => name === given)
    ? `a copy of a running database's files is no backup; use the server's own tools for ${given}`
    : `"${given}" is not a protected service with a disk`;
  throw new ProblemError("ha.no-paths", why);
}

/** Asks the kernel, not the cluster: a backup of the standby's empty directories would succeed. */
function listMountedPaths({ name, directories }: ServiceStatus): readonly string[] {
  const root = `${MOUNTS_FOLDER}/${name}`;
  const isMounted = (path: string) => {
    const [shown, stored] = [path, root + path].map(statQuietly);
    return shown && stored && shown.dev === stored.dev && shown.ino === stored.ino &&
      stored.dev !== statQuietly(MOUNTS_FOLDER)?.dev;
  };
  const missing = directories.find((path) => !isMounted(path));
  if (missing !== undefined) {
    throw new ProblemError("ha.no-paths", `${missing} is not mounted from the disk ${name} here`);
  }
  return [...directories, ...[`${root}/${VOLUMES}`].filter(statQuietly)];
}

function statQuietly(path: string): Deno.FileInfo | null {
  try {
    return infoAt(path);
  } catch {
    // Only root may look into the disk, which the remedy says.
    return null;
  }
}
