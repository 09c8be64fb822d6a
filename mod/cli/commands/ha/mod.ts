/** `pentad ha …`: manages HA resources. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { isResourceId, resourceIdFault } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { OUTDATED } from "../../../base/problem/running_faults.ts";
import { formatNeeds } from "../../../base/size.ts";
import { provisionalImage } from "../../../base/text/image_name.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { withChangedWords } from "../../../base/text/words.ts";
import { isGuestId, PROPERTIES } from "../../../ha/kinds.ts";
import type {
  FileFault,
  GroupMembers,
  MisnamedStatus,
  ResourceStatus,
  StatusDocument,
} from "../../../node/view.ts";
import { tellDependents } from "../../ahead/ordering.ts";
import type { Cli } from "../../cli.ts";
import { IF_MISSING_HELP, unlessPresent } from "../../client/if_missing.ts";
import { disarmed, lookAt, untilDone, untilSettled } from "../../client/outcome.ts";
import { tellProtection } from "../../client/protection.ts";
import { tellReadiness } from "../../client/readiness.ts";
import { tellSilent } from "../../output/outlook.ts";
import { protectionRows } from "../../output/protection.ts";
import { safeText } from "../../output/print.ts";
import { addGroup, mustBeSingle, removeGroup, setGroup, showGroup } from "./groups.ts";
import { haCheckCommand } from "./checks.ts";
import { logsCommand, reloadCommand, restartCommand } from "./control.ts";
import { shellCommand } from "./shell.ts";
import { healthUrlCommand } from "./health_url.ts";
import { tellLeftovers } from "./leftovers.ts";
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
import { bodyOf, ID_HELP, textOf, withProperties } from "./properties.ts";
import { haRulesCommand } from "./rules.ts";
import { switchoverCommand } from "./switchover.ts";
import { describeUndo, tellUndo } from "./undo_hint.ts";
import { updateCommand } from "./update.ts";
import { dryRun } from "../simulate.ts";
import { nodesOf, printInstances, RESOURCE_HEAD, resourceRows } from "../../output/resources.ts";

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

const MEMBERS = [
  "--members <ids>",
  "group: its resources, separated by commas; the first one starts first and stops last",
] as const;

export function haCommand(cli: Cli): CommandUnknownOpts {
  return new Command("ha").description("manage resources: the services that pentad keeps running")
    .addCommand(listCommand(cli))
    .addCommand(showCommand(cli))
    .addCommand(addCommand(cli))
    .addCommand(setCommand(cli))
    .addCommand(removeCommand(cli))
    .addCommand(haLogCommand(cli))
    .addCommand(logsCommand(cli))
    .addCommand(shellCommand(cli))
    .addCommand(wantCommand(cli, "started"))
    .addCommand(wantCommand(cli, "stopped"))
    .addCommand(restartCommand(cli))
    .addCommand(reloadCommand(cli))
    .addCommand(moveCommand(cli, "relocate"))
    .addCommand(moveCommand(cli, "migrate"))
    .addCommand(updateCommand(cli))
    .addCommand(switchoverCommand(cli))
    .addCommand(modeCommand(cli, "disarm"))
    .addCommand(modeCommand(cli, "arm"))
    .addCommand(healthUrlCommand(cli))
    .addCommand(haRulesCommand(cli))
    .addCommand(haCheckCommand(cli));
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
      printInstances(cli.print, resource);
      if (resource.state === "fence") await tellSilent(cli);
      if (resource.state === "started" && resource.detail.includes(OUTDATED)) {
        cli.print.note(`to apply its new definition, run pentad ha restart ${id}`);
      }
      const { node } = resource;
      if (output !== "") cli.print.line(`\noutput on ${here}:`);
      for (const line of output.trimEnd().split("\n")) cli.print.line(safeText(line));
      if (node !== null && node !== here && resource.state === "started") {
        cli.print.note(
          `the resource is running on ${node}; for its output, run pentad ha logs ${id}`,
        );
      }
    });
}

function failureRows({ restarts, restarts_by_node: byNode = {}, retries }: FullResource) {
  const nodes = Object.entries(byNode).map(([node, count]) => `${count} on ${safeText(node)}`);
  return [
    ...(restarts === undefined ? [] : [["restarts", `${restarts} (${nodes.join(", ")})`]]),
    ...(retries === undefined ? [] : [["retries", `${retries} since it last ran for a minute`]]),
  ];
}

function showResource(cli: Cli, resource: FullResource): void {
  const { id, state, wanted, reason, detail, remarks = "", properties, size } = resource;
  const { standby } = resource;
  const rows = [
    ["id", id],
    ["state", cli.print.state(resource.standstill ?? state)],
    ["wanted", safeText(wanted)],
    ["node", nodesOf(resource) ?? "–"],
    ["reason", safeText(reason)],
    ...protectionRows(resource),
    ...(size === undefined
      ? []
      : [["size", formatNeeds({ memory: size.memory_bytes, cores: size.cores })]]),
    ...failureRows(resource),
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
    .argument("<id>", ID_HELP)
    .option(...MEMBERS)
    .option("--dry-run", DRY_RUN)
    .option("--if-missing", IF_MISSING_HELP)
    .action((id, { dryRun: dry, ifMissing, members, ...options }) =>
      unlessPresent(cli, { ifMissing, presence: () => resourceNamed(cli, id) }, async () => {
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
            event: "define",
            id: checkedId(id),
            properties: { state: "started", ...forSimulation(textOf(options)) },
          }]);
        }
        await send(cli, "POST", { path: RESOURCES, json });
        cli.print.note(`"${id}" was added; next: pentad ha list`);
        await tellReadiness(cli, addressOf(id));
        if (!cli.waits) return await noteDisarmed(cli);
        await untilSettled(cli, addressOf(id));
        await tellProtection(cli, addressOf(id));
      })
    );
}

/** A resource that is being removed does not count. */
async function resourceNamed(cli: Cli, id: string): Promise<string | null> {
  if (!isResourceId(id)) return null;
  const { resources, groups = [] } = await cli.client.get<ResourcesAnswer>(RESOURCES);
  const defined = [...resources.filter(({ wanted }) => wanted !== "removed"), ...groups];
  return defined.some((each) => each.id === id) ? `"${id}" already exists` : null;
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
      const answer = await cli.client.change<{ changed?: boolean; retried?: true }>(
        "PATCH",
        addressOf(id),
        { json, limitMs: cli.waitMs },
      );
      if (cli.print.format === "json") cli.print.json(answer);
      const { changed = true, retried = false } = answer;
      const later = Object.keys(bodyOf(given)).some((key) => PROPERTIES.get(key)?.appliesAtStart);
      if (retried) {
        cli.print.note(`"${id}" was changed, and is starting again`);
        if (!cli.waits) return;
        await untilTried(cli, id);
        return await untilSettled(cli, addressOf(id));
      }
      cli.print.note(
        !changed ? `"${id}" is unchanged` : `"${id}" was changed` +
          (later
            ? `; this takes effect at its next start: run pentad ha restart ${id}`
            : json.monitor === undefined
            ? ""
            : "; the new check takes effect once it has succeeded"),
      );
      if (changed && later) await tellReadiness(cli, addressOf(id));
      if (cli.waits) await untilSettled(cli, addressOf(id));
    });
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
      if (isGuestId(id)) {
        cli.print.note(
          `this shuts "${id}" down if it runs; to keep it running without pentad, run ` +
            `pentad ha set ${id} --state ignored`,
        );
      }
      await tellDependents(cli, [checkedId(id)], "is removed");
      if (dry === true) return await dryRun(cli, [{ event: "remove", id: checkedId(id) }]);
      const undo = await describeUndo(cli, id);
      await send(cli, "DELETE", { path: addressOf(id) });
      cli.print.note(`requested: "${id}" will stop, and pentad will not start it again`);
      tellUndo(cli, undo);
      await tellLeftovers(cli, [id]);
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
    return ha.mode === "disarmed" ? disarmed(now) : { now };
  });
}

/**
 * Adapts a resource's properties for a dry run. A simulation does not look up the digest of a
 * container image, so the image keeps its plain name.
 */
function forSimulation({ image, ...others }: Record<string, string>): Record<string, string> {
  return image === undefined ? others : { ...others, image: provisionalImage(image) };
}
