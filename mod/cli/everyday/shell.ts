/** `pentad shell`: goes to the host of a service, and there as far inside as its kind allows. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { splitWords } from "../../base/text/words.ts";
import { execute } from "../../host/ffi/execute.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { findCopy } from "../backup/copies.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { addressOf } from "../commands/ha/orders.ts";
import { enterServer, enterUnit } from "../commands/ha/shell.ts";
import { safeText } from "../output/print.ts";
import { withRemedy } from "../remedy.ts";
import type { FoundService } from "./catalog.ts";
import { dropKind, kindIn, listMembers } from "../../explain/services/names.ts";
import { describeState, explainStandstill, viewService } from "./wording.ts";

export interface ShellRequest {
  /** The command to run; empty for an interactive shell. */
  readonly words: readonly string[];
  readonly container: string | undefined;
  /** True if the command must not go to another host, as when it has just come from one. */
  readonly isLocal: boolean;
}

/** The kinds that have an inside, in the order in which a group's members are considered. */
const ENTERED_KINDS = ["server", "vm", "ct", "container"];
const BEST_SHELL = ["sh", "-c", 'exec "$(command -v bash || echo sh)"'];
const ENGINES = ["docker", "podman"];

export async function openShell(
  cli: Cli,
  found: FoundService,
  request: ShellRequest,
): Promise<void> {
  const { service, status } = found;
  if (Deno.uid() !== 0) throw refuse("only root may open a shell", "run this as root");
  const summary = viewService(service, status);
  const hosts = summary.node?.split(",") ?? [];
  const [host] = hosts;
  if (host === undefined || ["stopped", "failing over", "unknown"].includes(summary.state)) {
    throw refuse(describeState(summary), `see pentad status ${service.name}`);
  }
  if (!hosts.includes(status.node?.name ?? "")) {
    if (request.isLocal) throw refuse(describeState(summary), `run this on ${host}`);
    return await continueOn(cli, host, service.id, request);
  }

  const [id = service.id] = ENTERED_KINDS.flatMap((kind) =>
    service.members.filter((member) => kindIn(member) === kind)
  );
  if (request.container !== undefined && kindIn(id) !== "container") {
    throw new ProblemError("cli.usage", `${service.name} has no containers, so omit --container`);
  }

  const wait = explainStandstill(service, status);
  if (wait !== null) cli.print.note(safeText(wait));
  await enter(cli, found, id, request);
}

/** Enters this host's copy from `restore --as`. If it has none of that name, throws `error`. */
export async function enterCopy(
  cli: Cli,
  name: string,
  words: readonly string[],
  error: unknown,
): Promise<never> {
  const copy = findCopy(name);
  if (copy === null) throw error;
  if (isThere(`/run/${copy.container}`)) return await enterUnit(copy.container, words);
  if (isThere(`${copy.root}/rootfs`)) {
    throw refuse(`the copy ${name} has stopped`, `its files are in ${copy.root}/rootfs`);
  }

  Deno.chdir(`${copy.root}/files`);
  return become(words.length > 0 ? words : [cli.io.env("SHELL") || "/bin/sh"]);
}

async function enter(cli: Cli, found: FoundService, id: string, request: ShellRequest) {
  const { words } = request;
  switch (kindIn(id)) {
    case "server":
      return await enterServer(cli, id, words);
    case "vm":
      if (words.length > 0) {
        throw new ProblemError("cli.usage", "a guest's console takes no command");
      }
      return await (await import("./guest_console.ts")).attachConsole(cli, dropKind(id));
    case "ct":
      if (words.length === 0) return become(["pct", "enter", dropKind(id)]);
      return become(["pct", "exec", dropKind(id), "--", ...words]);
    case "container":
      return await enterContainer(cli, id, request);
    default:
      return await enterDataDirectory(cli, found, words);
  }
}

/** Runs the same command on another member. */
async function continueOn(cli: Cli, host: string, id: string, request: ShellRequest) {
  const { onNode } = await import("../join/member_login.ts");
  const container = request.container === undefined ? [] : [`--container=${request.container}`];
  const command = ["pentad", "shell", id, "--local", ...container, "--", ...request.words];
  try {
    await onNode(cli, host, [], async ({ ssh }) => {
      cli.exit = await ssh.attach(command, hasTerminal(cli));
    });
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const lacksKeys = isProblem(error, "install.no-login");
    const cure = lacksKeys ? ", or run pentad join trust --members on both hosts" : "";
    const why = `it runs on ${host}, where the login has failed: ${error.problem.why}`;
    throw refuse(why, `run this command on ${host}${cure}`);
  }
}

async function enterContainer(cli: Cli, id: string, { words, container }: ShellRequest) {
  const { image } = await readProperties(cli, id);
  const name = dropKind(id);
  const filter = image === undefined
    ? `label=com.docker.compose.project=${name}`
    : `name=^${name.replaceAll(".", "[.]")}$`;
  const { engine, names } = await listContainers(filter);
  const chosen = container === undefined ? names : selectContainers(names, container, name);
  const [only] = chosen;
  if (only === undefined || chosen.length > 1) {
    if (names.length === 0) throw refuse(`no container of ${name} runs`, `see pentad logs ${name}`);
    throw refuse(`${name} has these containers: ${names.join(", ")}`, "name one with --container");
  }

  const mode = hasTerminal(cli) ? "-it" : "-i";
  become([engine, "exec", mode, only, ...words.length > 0 ? words : BEST_SHELL]);
}

/** Accepts a container's own name, or that of its service in the compose file. */
function selectContainers(names: readonly string[], word: string, project: string): string[] {
  if (names.includes(word)) return [word];
  const prefixes = [`${project}-${word}-`, `${project}_${word}_`];
  return names.filter((name) => prefixes.includes(name.replace(/\d+$/, "")));
}

async function listContainers(filter: string): Promise<{ engine: string; names: string[] }> {
  const args = ["ps", "--filter", filter, "--format", "{{.Names}}"];
  for (const engine of ENGINES) {
    // A host usually has only one of the engines.
    const result = await Promise.try(() => new Deno.Command(engine, { args }).output())
      .catch(() => null);
    const names = result?.success ? decodeText(result.stdout)?.match(/\S+/g) : null;
    if (names) return { engine, names: names.toSorted() };
  }
  return { engine: "", names: [] };
}

async function enterDataDirectory(cli: Cli, found: FoundService, words: readonly string[]) {
  const directory = await findDataDirectory(cli, found) ?? cli.home;
  try {
    Deno.chdir(directory);
  } catch (error) {
    throw refuse(messageOf(error), `see pentad status ${found.service.name}`);
  }
  if (words.length > 0) return become(words);

  const host = found.status.node?.name;
  cli.print.note(
    `You are in ${directory} on ${host}. Leave this shell before the service moves or stops.`,
  );
  become([cli.io.env("SHELL") || "/bin/sh"]);
}

/** `protect` has recorded the directory. A resource that was defined by hand may name one. */
async function findDataDirectory(
  cli: Cli,
  { service, status, plans }: FoundService,
): Promise<string | undefined> {
  const plan = plans.find((each) => each.service.resource === service.id)?.service;
  const recorded = plan?.directories.find(({ role }) => role === "data")?.path ??
    plan?.details?.data;
  if (typeof recorded === "string") return recorded;

  const mounted = listMembers(service, status).find(({ endpoint }) => endpoint?.startsWith("/"));
  if (mounted !== undefined) return mounted.endpoint;

  const { params = "" } = await readProperties(cli, service.id);
  const pairs = splitWords(params) ?? [];
  return pairs.flatMap((pair) => /^(?:datadir|pgdata)=(\/.*)/.exec(pair)?.[1] ?? [])[0];
}

async function readProperties(cli: Cli, id: string): Promise<Readonly<Record<string, string>>> {
  type Defined = ResourceStatus & { readonly properties?: Record<string, string> };
  return (await cli.client.get<Defined>(addressOf(id))).properties ?? {};
}

function hasTerminal({ io }: Cli): boolean {
  return io.terminal && io.inputTerminal;
}

/** Replaces this process with a program from the search path. */
function become(command: readonly string[]): never {
  execute(["/bin/sh", "-c", 'exec "$@"', "pentad", ...command]);
  throw new ProblemError("ha.no-shell", "/bin/sh cannot be started");
}

function refuse(why: string, remedy: string): ProblemError {
  return withRemedy(new ProblemError("ha.no-shell", why), remedy);
}
