/** `pentad protect` and `pentad unprotect`. @module */
import { resolve } from "node:path";
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import type { ProtectRequest } from "../../../api/operations/routes.ts";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import { GUEST_ID } from "../../../base/proxmox/drives.ts";
import { DEBIAN_RELEASES } from "../../../base/server/create/verbs.ts";
import type { Cli } from "../../cli.ts";
import {
  DRY_RUN_HELP,
  type OperationCall,
  type OperationDocument,
  runOperation,
  runUnlessInterrupted,
} from "../../client/operation.ts";
import { agrees, mustAgree } from "../../join/ask.ts";
import { safeText } from "../../output/print.ts";
import { PROTECT_EXAMPLES } from "./examples.ts";
import { awaitsProof, prove, qualifyVerdict, tellVerdict } from "./proof.ts";

/** Before it answers, the daemon counts the service's files. */
const CHECK_MS = 30 * 60_000;
const SERVER_UNDOING =
  "the cluster takes the command back, and keeps its copy for a second attempt. If the source is " +
  "parked already, it gets what clients have written since, and then serves again; leave it " +
  "switched on, and do not unpark it by hand";
const YES_HELP = "do not ask before the change";
const RELEASE_HELP = "for --create: the release of Debian; default: that of this host";

interface Outcome {
  /** True for a template of Proxmox VE, which has no verdict. */
  readonly template?: boolean;
  readonly name: string;
  readonly resource: string;
  readonly node: string;
  readonly source?: string;
  readonly plan: readonly string[];
  readonly plan_id: string;
}

interface Consent {
  readonly yes?: true | undefined;
  readonly dryRun?: true | undefined;
}

export function protectCommands(cli: Cli): readonly CommandUnknownOpts[] {
  const protect = new Command("protect")
    .description("let another node take over a service that runs on this host, with its data")
    .addHelpText("after", PROTECT_EXAMPLES)
    .argument(
      "<service>",
      "a systemd unit, compose file, database, guest or server:NAME; " +
        "without options, a protected one takes in what is new",
    )
    .argument("[units...]", "further units, which move with it")
    .option("--source <root@host>", "for server:NAME: the machine to copy; default: this host")
    .option("--create", "for server:NAME: install a new Debian server, and copy no machine")
    .addOption(new Option("--release <name>", RELEASE_HELP).choices(DEBIAN_RELEASES))
    .option("--privileged", "for server:NAME: its root is root on the hosts, and can mount shares")
    .option("--keep-mac", "for server:NAME: take over the MAC address of the source")
    .option("--data <directory>", "a directory with more of its data; may be repeated", addPath)
    .option("--config <directory>", "one with more of its configuration; may be repeated", addPath)
    .option("--job <timer|file>", "a timer or cron file that follows it; may be repeated", addKey)
    .option("--address <ip/prefix>", "an unused address that moves with the service")
    .option("--interface <name>", "for an address in none of the hosts' subnets, such as a /32")
    .option("--provider <text>", "the command or OCF agent that routes the address to a host")
    .option("--check <command>", "a client's shell command, which asks it at $PENTAD_ADDRESS")
    .option("--name <name>", "of the group and the disk; default: that of the service")
    .option("--size <size>", "of the replicated disk; default: twice the data, if there is room")
    .option(
      "--place <place>",
      "the volume group, thin pool or directory for that disk on each host",
    )
    .addOption(new Option("--from <place>", "the same as --place").conflicts("place"))
    .option("--snapshots", "insist on snapshots, or give them to a service that is protected")
    .option("--no-snapshots", "give it a plain disk, which takes half the room")
    .option("--standby <node>", "the node that takes over, if there are more than two")
    .option("--standby-device <device>", "an empty device there, for data on a volume of its own")
    .option("--link <link>", "the interface or network for replication; default: a private one")
    .addOption(
      new Option(
        "--recover-on <proof>",
        "storage: take over once the old host cannot write to the disk",
      )
        .choices(["death", "storage"] as const),
    )
    .option("--disk", "keep even a database on a replicated disk")
    .option("--waive <key>", "accept a finding, or leave a path behind; may be repeated", addKey)
    .option("--revoke <key>", "end such a waiver; may be repeated", addKey)
    .option("--prove", "then move the service there and back")
    .option("--yes", YES_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (service, units, { prove: mustProve, yes, dryRun, ...given }) => {
      const { from, job, keepMac, recoverOn, standbyDevice, ...options } = given;
      const more = {
        ...units.length > 0 && { with: units },
        ...job !== undefined && { jobs: job },
        ...from !== undefined && { place: from },
        ...keepMac && { keep_mac: true },
        ...recoverOn !== undefined && { recover_on: recoverOn },
        ...standbyDevice !== undefined && { standby_device: standbyDevice },
      };
      const call = callToProtect({ service: serviceOf(cli, service), ...more, ...options });
      const planning = askForPlan(call);
      const ended = await agreeAndRun(cli, { call, planning }, { yes, dryRun });
      if (dryRun || ended.result === null || ended.result.template) return printJson(cli, ended);
      await conclude(cli, ended.result, { mustProve, yes });
      printJson(cli, ended);
    });
  return [protect, unprotectCommand(cli)];
}

/** Prints the verdict, and tests a move if that is wanted. */
async function conclude(
  cli: Cli,
  { resource, source }: Outcome,
  { mustProve, yes }: Consent & { readonly mustProve: true | undefined },
): Promise<void> {
  const isProtected = (mustProve && await awaitsProof(cli, resource)) ||
    await tellVerdict(cli, resource);
  if (source !== undefined) await qualifyVerdict(cli, resource);
  if (isProtected && (mustProve ?? (!yes && await wantsProof(cli, resource)))) {
    await prove(cli, resource);
  } else if (isProtected) {
    cli.print.note("to test a move there and back, repeat the command with --prove");
  } else if (mustProve) cli.print.note("no move is tested until it is protected");
}

function unprotectCommand(cli: Cli): CommandUnknownOpts {
  return new Command("unprotect")
    .description("turn a protected service into a plain one, on the host where it runs now")
    .argument("<service>", "its name, or what was given to pentad protect")
    .option(
      "--remove",
      "for a created or restored server: shut it down for good, and keep its disk",
    )
    .option("--yes", YES_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (service, { remove, ...consent }) => {
      const input = { service: serviceOf(cli, service), ...remove && { remove } };
      const call = callOf("/v1/unprotect", input);
      const isGuest = GUEST_ID.test(service);
      const planning = isGuest ? askForPlan(call) : { ...call, dryRun: true };
      const ended = await agreeAndRun(cli, { call, planning }, consent);
      if (!consent.dryRun && ended.result !== null) {
        const { name, node, source } = ended.result;
        const kind = isGuest ? "guest" : source ? "server" : "service";
        const fate = remove ? "removed" : `a plain ${kind} on ${source ?? node}`;
        cli.print.note(`${name} is ${fate}`);
      }
      printJson(cli, ended);
    });
}

/** `pentad service fetch`, which asks for consent as `protect` does. */
export function fetchCommand(cli: Cli): CommandUnknownOpts {
  return new Command("fetch")
    .description("give this host files or passwords that a service needs, from another node")
    .argument("<node>", "the node that has them")
    .argument("<items...>", "the path of a file, or password:USER")
    .option("--yes", YES_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (source, items, consent) => {
      const call = callOf("/v1/services/fetch", { source, items });
      const planning = { ...call, dryRun: true };
      printJson(cli, await agreeAndRun(cli, { call, planning }, consent));
    });
}

function addPath(path: string, earlier: readonly string[] = []): string[] {
  if (path === "") throw new ProblemError("cli.usage", "the name of a directory is empty");
  return [...earlier, resolve(path)];
}

export function addKey(key: string, earlier: readonly string[] = []): string[] {
  return [...earlier, key.startsWith("/") ? resolve(key) : key];
}

/** The daemon has another working directory, so a file needs its absolute path. */
function serviceOf(cli: Cli, given: string): string {
  return cli.isHere && (given.includes("/") || /\.ya?ml$/.test(given) || given === ".")
    ? resolve(given)
    : given;
}

function callOf(path: string, input: Readonly<Record<string, unknown>>): OperationCall {
  return { method: "POST", path, input, printsJson: true, checkMs: CHECK_MS };
}

/** An option that is no field of the API fails the type check here. */
function callToProtect<Input extends Partial<ProtectRequest>>(
  input: Input & Record<Exclude<keyof Input, keyof ProtectRequest | "revoke">, never>,
): OperationCall {
  const { service, create, source, address } = input;
  const isCopy = String(service).startsWith("server:") && !create &&
    (source ?? address) !== undefined;
  return { ...callOf("/v1/protect", input), ...isCopy && { undoing: SERVER_UNDOING } };
}

function askForPlan(call: OperationCall): OperationCall {
  return { ...call, input: { ...call.input, plan_only: true } };
}

/** With `--yes`, the operation prints its own plan. Ctrl-C cancels it, which undoes it. */
async function agreeAndRun(
  cli: Cli,
  { call, planning }: { readonly call: OperationCall; readonly planning: OperationCall },
  { yes, dryRun }: Consent,
): Promise<OperationDocument<Outcome>> {
  if (yes && !dryRun) return await runUnlessInterrupted<Outcome>(cli, call, {});
  const planned = await runOperation<Outcome>(cli, planning);
  const { plan = [], plan_id: id } = planned.result ?? {};
  if (plan.length === 0) return planned;
  // The first step of a dry run has printed the plan as its notes.
  if (!planning.dryRun) plan.forEach((line) => cli.print.note(safeText(line)));
  cli.exit = dryRun ? EXIT.changes : EXIT.ok;
  if (dryRun) return planned;
  await mustAgree(cli);
  const input = { ...call.input, plan_id: id };
  return await runUnlessInterrupted<Outcome>(cli, { ...call, input }, {});
}

/** Asks whether to test a move. For a guest, that is what Migrate in Proxmox VE does. */
async function wantsProof(cli: Cli, id: string): Promise<boolean> {
  if (GUEST_ID.test(id)) return false;
  const question = "Test it with a move there and back, which restarts the service twice?";
  return cli.io.inputTerminal && await agrees(cli, question);
}

function printJson({ print }: Cli, ended: OperationDocument<Outcome>): void {
  if (print.format === "json") print.json(ended);
}
