/** `pentad ha …`: manages HA resources. @module */
import {
  Command,
  type CommandUnknownOpts,
  InvalidArgumentError,
  Option,
} from "@commander-js/extra-typings";
import { isResourceId, resourceIdFault } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { OUTDATED } from "../../../base/problem/running_faults.ts";
import { formatNeeds } from "../../../base/size.ts";
import { provisionalImage } from "../../../base/text/image_name.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { withChangedWords } from "../../../base/text/words.ts";
import type {
  FileFault,
  GroupMembers,
  MisnamedStatus,
  ResourceStatus,
  StatusDocument,
} from "../../../node/view.ts";
import { tellDependents } from "../../ahead/ordering.ts";
import type { Cli } from "../../cli.ts";
import { isProblem } from "../../client/config_change.ts";
import { wholeNumber } from "../../options.ts";
import { disarmed, lookAt, untilDone, untilSettled } from "../../client/outcome.ts";
import { tellSilent } from "../../output/outlook.ts";
import { safeText } from "../../output/print.ts";
import { addGroup, mustBeSingle, removeGroup, setGroup, showGroup } from "./groups.ts";
import { haLogCommand } from "./log.ts";
import {
  addressOf,
  checkedId,
  DRY_RUN,
  groupNameIn,
  modeCommand,
  moveCommand,
  noteDisarmed,
  RESOURCES,
  send,
  untilTried,
  wantCommand,
} from "./orders.ts";
import { haRulesCommand } from "./rules.ts";
import { switchoverCommand } from "./switchover.ts";
import { dryRun } from "../simulate.ts";
import { RESOURCE_HEAD, resourceRows } from "../../output/resources.ts";

/** The status of a resource, with its complete definition from `ha/resources.cfg`. */
type FullResource = ResourceStatus & {
  readonly properties: Record<string, string>;
  /**
   * Errors in the resource's definition, and properties that have no effect; older daemons omit
   * this field.
   */
  readonly remarks?: string;
};
interface ResourcesAnswer {
  readonly resources: readonly ResourceStatus[];
  /** Errors in the HA configuration files; older daemons omit this field. */
  readonly faults?: readonly FileFault[];
  readonly misnamed?: readonly MisnamedStatus[];
  readonly groups?: readonly GroupMembers[];
}

interface Output {
  readonly node: string;
  readonly output: string;
}

const WANTED = ["started", "stopped", "disabled", "ignored"] as const;
/**
 * Properties that define how a resource runs. They are read at each start; a resource that is
 * already running will still be stopped using the values that it was started with.
 */
const AT_START: ReadonlySet<string> = new Set([
  ...[
    "command",
    "cleanup",
    "address",
    "cidr",
    "interface",
    "agent",
    "param_changes",
    "check_level",
    "unit",
    ...["image", "compose", "volumes", "publish", "env", "options"],
  ],
]);
const MEMBERS = [
  "--members <ids>",
  "group: its resources, separated by commas; the first one starts first and stops last",
] as const;
const TRIES_MAX = 100;
const SECONDS_MAX = 86_400;

/** The command-line options that set a resource's properties. */
interface Properties {
  readonly command?: string | undefined;
  readonly state?: string | undefined;
  readonly maxRestart?: number | undefined;
  readonly maxRelocate?: number | undefined;
  readonly failback?: number | undefined;
  readonly recoverOn?: string | undefined;
  readonly monitor?: string | undefined;
  readonly cleanup?: string | undefined;
  readonly address?: string | undefined;
  readonly cidr?: number | undefined;
  readonly interface?: string | undefined;
  readonly agent?: string | undefined;
  readonly param?: readonly string[] | undefined;
  readonly checkLevel?: number | undefined;
  readonly unit?: string | undefined;
  readonly image?: string | undefined;
  readonly compose?: string | undefined;
  readonly volume?: readonly string[] | undefined;
  readonly publish?: readonly string[] | undefined;
  readonly env?: readonly string[] | undefined;
  readonly options?: string | undefined;
  readonly onStopFailure?: string | undefined;
  readonly startTimeout?: number | undefined;
  readonly stopTimeout?: number | undefined;
  readonly monitorTimeout?: number | undefined;
  readonly monitorInterval?: number | undefined;
  readonly failureThreshold?: number | undefined;
  readonly memory?: string | undefined;
  readonly cores?: number | undefined;
  readonly autoRebalance?: number | undefined;
  readonly comment?: string | undefined;
}

export function haCommand(cli: Cli): CommandUnknownOpts {
  return new Command("ha").description("manage resources: the services that pentad keeps running")
    .addCommand(listCommand(cli))
    .addCommand(showCommand(cli))
    .addCommand(addCommand(cli))
    .addCommand(setCommand(cli))
    .addCommand(removeCommand(cli))
    .addCommand(haLogCommand(cli))
    .addCommand(wantCommand(cli, "started"))
    .addCommand(wantCommand(cli, "stopped"))
    .addCommand(moveCommand(cli, "relocate"))
    .addCommand(moveCommand(cli, "migrate"))
    .addCommand(switchoverCommand(cli))
    .addCommand(modeCommand(cli, "disarm"))
    .addCommand(modeCommand(cli, "arm"))
    .addCommand(haRulesCommand(cli));
}

function listCommand(cli: Cli): CommandUnknownOpts {
  return new Command("list").description("list all resources with their current and wanted states")
    .action(async () => {
      const answer = await cli.client.get<ResourcesAnswer>(RESOURCES);
      if (cli.print.format === "json") return cli.print.json(answer);
      const { resources, faults = [], misnamed = [], groups } = answer;
      cli.print.table(RESOURCE_HEAD, resourceRows(cli.print, resources, groups));
      for (const { file, line, why } of faults) {
        cli.print.note(safeText(`${file} line ${line}: ${why}`));
      }
      for (const { file, meant } of misnamed) {
        cli.print.note(safeText(`${file} has no effect; did you mean ${meant}?`));
      }
      if (resources.some(({ state }) => state === "fence")) await tellSilent(cli);
      if (faults.length > 0) {
        cli.print.note("correct these lines; until then, the previous definitions stay in force");
      }
    });
}

function showCommand(cli: Cli): CommandUnknownOpts {
  return new Command("show").description("show one resource, and its output on this node")
    .argument("<id>")
    .action(async (id) => {
      if (groupNameIn(id) !== null) return await showGroup(cli, id);
      const path = addressOf(id);
      const resource = await cli.client.get<FullResource>(path);
      const { node: here, output } = await cli.client.get<Output>(`${path}/output`);
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.resource/1", ...resource, here, output });
      }
      showResource(cli, resource);
      if (resource.state === "fence") await tellSilent(cli);
      if (resource.state === "started" && resource.detail.includes(OUTDATED)) {
        cli.print.note(`to apply its new definition, run ${restartOf(id)}`);
      }
      const { node } = resource;
      if (output !== "") cli.print.line(`\noutput on ${here}:`);
      for (const line of output.trimEnd().split("\n")) cli.print.line(safeText(line));
      if (node !== null && node !== here && resource.state === "started") {
        cli.print.note(
          `the resource is running on ${node}; for its output, run pentad ha show ${id} there`,
        );
      }
    });
}

/** Returns the commands that a user must run to restart a resource. */
function restartOf(id: string): string {
  return `pentad ha stop ${id}, then pentad ha start ${id}`;
}

function showResource(cli: Cli, resource: FullResource): void {
  const { id, state, wanted, node, reason, detail, remarks = "", properties, size } = resource;
  const { standby } = resource;
  const rows = [
    ["id", id],
    ["state", cli.print.state(state)],
    ["wanted", safeText(wanted)],
    ["node", node ?? "–"],
    ["reason", safeText(reason)],
    ...(size === undefined
      ? []
      : [["size", formatNeeds({ memory: size.memory_bytes, cores: size.cores })]]),
    ...(detail === "" ? [] : [["its node says", safeText(detail)]]),
    ...(standby === undefined ? [] : [["takeover", safeText(standby)]]),
    ...(remarks === "" || remarks === reason ? [] : [["its section", safeText(remarks)]]),
    ...Object.entries(properties).filter(([key]) => key !== "state")
      .map(([key, value]) => [key, safeText(value)]),
  ];
  cli.print.table(["PROPERTY", "VALUE"], rows);
}

function addCommand(cli: Cli): CommandUnknownOpts {
  return withProperties(new Command("add").description("add a resource that pentad keeps running"))
    .argument(
      "<id>",
      "kind:name, such as exec:web; kinds: exec (command), ip (address), ocf (agent), systemd " +
        "(unit), vm, container, ct (Proxmox VE container), group (of other resources)",
    )
    .option(...MEMBERS)
    .option("--dry-run", DRY_RUN)
    .action(async (id, { dryRun: dry, members, ...options }) => {
      if (!isResourceId(id)) throw new ProblemError("ha.bad-resource", resourceIdFault(id));
      if (groupNameIn(id) !== null) {
        return await addGroup(cli, id, { members, ...options }, dry === true);
      }
      mustBeSingle({ members });
      const json = { id, ...bodyOf(options) };
      if (dry === true) {
        const { resources } = await cli.client.get<{ resources: ResourceStatus[] }>(RESOURCES);
        if (resources.some((each) => each.id === id)) {
          throw new ProblemError("ha.exists", `"${id}" already exists`);
        }
        return await dryRun(cli, [{
          ...{ event: "define", id: checkedId(id) },
          properties: { state: "started", ...forSimulation(textOf(options)) },
        }]);
      }
      await send(cli, "POST", { path: RESOURCES, json });
      cli.print.note(`"${id}" was added; next: pentad ha list`);
      if (cli.waits) await untilSettled(cli, addressOf(id));
      else await noteDisarmed(cli);
    });
}

function setCommand(cli: Cli): CommandUnknownOpts {
  return withProperties(new Command("set").description(
    "change a resource; a new command, address, agent or unit takes effect at its next start",
  ))
    .argument("<id>")
    .option(...MEMBERS)
    .option("--add-members <ids>", "group: resources to add; they start last")
    .option("--remove-members <ids>", "group: resources to remove; they keep running")
    .option("--dry-run", DRY_RUN)
    .action(async (id, { dryRun: dry, members, addMembers, removeMembers, ...given }) => {
      const ofGroup = { members, addMembers, removeMembers };
      if (groupNameIn(id) !== null) {
        return await setGroup(cli, id, { ...ofGroup, ...given }, dry === true);
      }
      mustBeSingle(ofGroup);
      if (Object.keys(bodyOf(given)).length === 0) {
        throw new ProblemError(
          "cli.usage",
          "there is nothing to change: specify at least one option",
        );
      }
      const { param, ...others } = given;
      const changes = param?.map(shellWord).join(" ");
      const json: ReturnType<typeof bodyOf> = {
        ...bodyOf(others),
        ...(changes !== undefined && { param_changes: changes }),
      };
      if (given.state === "stopped" || given.state === "disabled") {
        await tellDependents(cli, [checkedId(id)], "stops");
      }
      if (dry === true) {
        const { properties: old } = await cli.client.get<FullResource>(addressOf(id));
        const params = param && withChangedWords(old.params ?? "", param);
        const properties = {
          ...forSimulation(textOf(others)),
          ...(params !== undefined && { params }),
        };
        return await dryRun(cli, [{ event: "define", id: checkedId(id), properties }]);
      }
      const before = await cli.client.get<ResourceStatus>(addressOf(id));
      const failed = before.state === "error" && (json.state ?? before.wanted) === "started";
      await send(cli, "PATCH", { path: addressOf(id), json });
      const later = Object.keys(json).some((key) => AT_START.has(key));
      if (later && failed && await isTriedAnew(cli, id)) {
        cli.print.note(`"${id}" was changed, and is starting again`);
        if (!cli.waits) return;
        await untilTried(cli, id);
        return await untilSettled(cli, addressOf(id));
      }
      cli.print.note(
        `"${id}" was changed` +
          (later
            ? `; this takes effect at its next start: run ${restartOf(id)}`
            : json.monitor === undefined
            ? ""
            : "; the new check takes effect once it has succeeded"),
      );
      if (cli.waits) await untilSettled(cli, addressOf(id));
    });
}

/**
 * Asks the manager to retry a failed resource, because it may work with its new definition. Returns
 * false if HA is disarmed, because then the manager does nothing.
 */
async function isTriedAnew(cli: Cli, id: string): Promise<boolean> {
  try {
    await cli.client.change("PATCH", addressOf(id), { json: { state: "started" } });
    return true;
  } catch (error) {
    if (isProblem(error, "ha.disarmed")) return false;
    throw error;
  }
}

function removeCommand(cli: Cli): CommandUnknownOpts {
  return new Command("remove")
    .description(
      "stop a resource and remove it; to keep it running without pentad, run pentad ha set ID " +
        "--state ignored",
    )
    .argument("<id>")
    .option("--keep-members", "group: remove only the group; its resources are left unchanged")
    .option("--dry-run", DRY_RUN)
    .action(async (id, { dryRun: dry, keepMembers }) => {
      if (groupNameIn(id) !== null) {
        return await removeGroup(cli, id, { keeps: keepMembers === true, dry: dry === true });
      }
      if (/^(vm|ct):/.test(id)) {
        cli.print.note(
          `this shuts "${id}" down; to keep it running without pentad, run pentad ha set ${id} ` +
            `--state ignored`,
        );
      }
      await tellDependents(cli, [checkedId(id)], "is removed");
      if (dry === true) return await dryRun(cli, [{ event: "remove", id: checkedId(id) }]);
      await send(cli, "DELETE", { path: addressOf(id) });
      cli.print.note(`requested: "${id}" will stop, and pentad will not start it again`);
      if (cli.waits) await gone(cli, id);
      else await noteDisarmed(cli);
    });
}

/**
 * Waits until the manager no longer tracks a removed resource, which happens once it has stopped
 * completely.
 */
async function gone(cli: Cli, id: string): Promise<void> {
  await untilDone(cli, async () => {
    const { resources, ha } = await cli.client.get<StatusDocument>("/v1/status");
    const left = resources.find((each) => each.id === id);
    if (left === undefined) return { done: `"${id}" was stopped and removed` };
    const look = lookAt(left, { runs: false });
    const now = "done" in look ? look.done : "now" in look ? look.now : look.failed;
    return ha.mode === "disarmed" ? { failed: disarmed(now) } : { now };
  });
}

/** Adds the options that only one kind of resource has. */
function withKindProperties(command: Command) {
  return command
    .option("--command <text>", "exec: command to run; container: overrides the image's command")
    .option("--address <ip[/prefix]>", "ip: the address; default: the name of the resource")
    .option("--cidr <bits>", "ip: prefix length in bits", wholeNumber(1, 128))
    .option(
      "--interface <name>",
      "ip: network interface; default: the interface on the same network",
    )
    .option("--agent <provider:type>", "ocf: agent, such as heartbeat:Filesystem")
    .option(
      "--param <name=value...>",
      "ocf: agent parameters; in ha set, NAME= removes a parameter, and unlisted ones are kept",
    )
    .option(
      "--check-level <n>",
      "ocf: how thoroughly the agent checks the resource (OCF_CHECK_LEVEL)",
      wholeNumber(0, 100),
    )
    .option("--unit <name>", "systemd: the unit; default: the name of the resource")
    .option("--image <name>", "container: its image, such as docker.io/library/nginx:1.27")
    .option(
      "--compose <file>",
      "container: a compose file, identical on every node, to use instead of an image",
    )
    .option(
      "--volume <host:container...>",
      "container: host directories to mount, as for docker run",
    )
    .option("--publish <host:container...>", "container: host ports to publish, as for docker run")
    .option("--env <name=value...>", "container: environment variables")
    .option(
      "--options <text>",
      "container: additional options for docker run, such as '--memory 1g'",
    );
}

function withProperties(command: Command) {
  const tries = wholeNumber(0, TRIES_MAX);
  const seconds = wholeNumber(1, SECONDS_MAX);
  return withKindProperties(command)
    .addOption(new Option("--state <state>", "wanted state").choices(WANTED))
    .option(
      "--max-restart <n>",
      "number of restarts on one node before the resource moves to another; default: 1",
      tries,
    )
    .option(
      "--max-relocate <n>",
      "number of moves to other nodes before the resource counts as failed; default: 1",
      tries,
    )
    .option(
      "--failback <0|1>",
      "1 (default): move the resource back to its previous or preferred node; 0: leave it in place",
      wholeNumber(0, 1),
    )
    .addOption(
      new Option(
        "--recover-on <proof>",
        "what must be proven before it starts elsewhere: death (its node is dead), or storage (its " +
          "node can no longer write to the shared disks)",
      ).choices(
        ["death", "storage"] as const,
      ),
    )
    .option(
      "--monitor <text>",
      "exec, container: command that checks the service; exit status 0 means healthy",
    )
    .option(
      "--cleanup <text>",
      "exec: command to stop anything left running in another service, such as a container",
    )
    .option("--monitor-interval <s>", "seconds between checks", seconds)
    .option("--monitor-timeout <s>", "time limit for a check, in seconds", seconds)
    .option(
      "--failure-threshold <n>",
      "consecutive failed checks before the resource counts as failed; checks run more often " +
        "after the first failure",
      wholeNumber(1, TRIES_MAX),
    )
    .option("--start-timeout <s>", "time limit for a start, in seconds", seconds)
    .option("--stop-timeout <s>", "time limit for a stop, in seconds", seconds)
    .addOption(
      new Option(
        "--on-stop-failure <policy>",
        "if a stop fails: fence the node, or block (leave the resource there, and try again)",
      ).choices(
        ["fence", "block"] as const,
      ),
    )
    .option(
      "--memory <size>",
      "required memory, such as 512M or 4G; nodes with less memory available are avoided; " +
        "default: the resource's measured usage",
    )
    .option("--cores <n>", "required CPU cores, such as 2 or 0.5", coresOf)
    .option(
      "--auto-rebalance <0|1>",
      "1: rebalancing may move the resource, even with a restart; 0: never; default: only " +
        "by live migration",
      wholeNumber(0, 1),
    )
    .option("--comment <text>", "free-form comment");
}

const CORES_MAX = 4096;

function coresOf(text: string): number {
  const cores = /^\d{1,4}(\.\d{1,3})?$/.test(text) ? Number(text) : 0;
  if (cores > 0 && cores <= CORES_MAX) return cores;
  throw new InvalidArgumentError(`It must be a number up to ${CORES_MAX}, such as 2 or 0.5.`);
}

/**
 * Adapts a resource's properties for a dry run. A simulation does not look up the digest of a
 * container image, so the image keeps its plain name.
 */
function forSimulation({ image, ...others }: Record<string, string>): Record<string, string> {
  return image === undefined ? others : { ...others, image: provisionalImage(image) };
}

/** Converts the options to properties, in the form used in the resources file. */
function textOf(options: Properties): Record<string, string> {
  return Object.fromEntries(
    Object.entries(bodyOf(options)).map(([key, value]) => [key, String(value)]),
  );
}

function bodyOf(options: Properties): Record<string, string | number> {
  const { param, volume, publish, env, ...plain } = options;
  const body: Record<string, string | number> = {};
  for (const [name, value] of Object.entries(plain)) {
    // Convert the name of the option, such as maxRestart, to that of the property: max_restart.
    const key = name === "autoRebalance"
      ? "auto-rebalance" // Proxmox VE spells `auto-rebalance` with a hyphen.
      : name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    if (value !== undefined) body[key] = value;
  }
  for (const [key, words] of Object.entries({ params: param, volumes: volume, publish, env })) {
    if (words !== undefined) body[key] = words.map(shellWord).join(" ");
  }
  return body;
}
