/**
 * `pentad storage reservations …`: shows and changes which hosts may write to a disk. Needs no
 * daemon.
 *
 * @module
 */
import {
  Command,
  type CommandUnknownOpts,
  InvalidArgumentError,
  Option,
} from "@commander-js/extra-typings";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { ReservationCommand, ReservationType } from "../../../host/ports.ts";
import type { Cli } from "../../cli.ts";
import { DiskHand, problemOf } from "./disk_client.ts";
import { safeText } from "../../output/print.ts";
import {
  capabilityLine,
  consequenceOf,
  keyText,
  reportJson,
  type Risk,
  RISKS,
  stateLines,
} from "./reservation_text.ts";

const TYPES: readonly ReservationType[] = [1, 3, 5, 6, 7, 8];
const TYPE_DEFAULT = 5;
const KEY_DIGITS = 16;
/**
 * Maximum number of initiator ports in one registration, the same as in
 * `host/linux/disk/worker_messages.ts`.
 */
const PORTS_MAX = 64;

export function reservationsCommand(cli: Cli): CommandUnknownOpts {
  return new Command("reservations")
    .description(
      "show and change the SCSI-3 persistent reservations of a disk; needs root, but no daemon",
    )
    .addCommand(showCommand(cli))
    .addCommand(registerCommand(cli))
    .addCommand(holdCommand(cli, "reserve", "reserve the disk"))
    .addCommand(holdCommand(cli, "release", "release the reservation"))
    .addCommand(preemptCommand(cli))
    .addCommand(clearCommand(cli));
}

function showCommand(cli: Cli): CommandUnknownOpts {
  return new Command("show").description("show keys, holder, ports and capabilities")
    .argument("<device>")
    .action(async (device) => {
      const hand = await open(cli, device);
      const report = await hand.report();
      hand.close();
      if (cli.print.format === "json") return cli.print.json(reportJson(device, report));
      const { name, model, paths, through } = report;
      cli.print.line(safeText(`${device}: ${model} (${name ?? "unnamed"})`));
      for (const line of stateLines(report)) cli.print.line(line);
      cli.print.line(`  ${capabilityLine(report)}`);
      cli.print.line(safeText(`  through ${through}, paths: ${paths.join(" ")}`));
      if (report.registrations === null) return;
      cli.print.table(
        ["KEY", "HOLDS", "INITIATOR PORT", "TARGET PORT"],
        report.registrations.map((each) => [
          keyText(each.key),
          each.holds === null ? "-" : String(each.holds),
          safeText(each.initiatorPort),
          each.allTargetPorts ? "all" : String(each.targetPort),
        ]),
      );
    });
}

function registerCommand(cli: Cli): CommandUnknownOpts {
  return new Command("register").description(
    "register a key for this host, or remove its registration (key 0)",
  )
    .argument("<device>")
    .requiredOption(
      "--key <key>",
      "the new key, up to 16 hex digits; 0 removes the registration",
      key,
    )
    .option(
      "--old <key>",
      "register only if this is the host's current key; default: replace any key",
      key,
    )
    .addOption(
      new Option(
        "--aptpl <when>",
        "keep the registration when the storage array loses power (APTPL)",
      )
        .choices(
          ["auto", "yes", "no"] as const,
        ).default("auto" as const),
    )
    .option("--all-target-ports", "register through all ports of the storage array (ALL_TG_PT)")
    .option("--initiator-port <name...>", "also register these iSCSI initiators (SPEC_I_PT)")
    .addOption(riskOption())
    .action(async (device, options) => {
      const { aptpl, old, allTargetPorts = false, initiatorPort = [] } = options;
      if (initiatorPort.length > PORTS_MAX) {
        throw new ProblemError("cli.usage", `too many initiator ports (maximum: ${PORTS_MAX})`);
      }
      await change(cli, device, options.acceptRisk, {
        kind: "register",
        key: options.key,
        old: old ?? null,
        persist: aptpl === "auto" ? null : aptpl === "yes",
        allTargetPorts,
        initiatorPorts: initiatorPort,
      });
    });
}

function holdCommand(cli: Cli, kind: "reserve" | "release", what: string): CommandUnknownOpts {
  return new Command(kind).description(what)
    .argument("<device>")
    .requiredOption("--key <key>", "this host's key", key)
    .option(
      "--type <number>",
      "reservation type, as in sg_persist: 1, 3, 5, 6, 7 or 8",
      type,
      TYPE_DEFAULT,
    )
    .addOption(riskOption())
    .action((device, options) =>
      change(cli, device, options.acceptRisk, { kind, key: options.key, type: options.type })
    );
}

function preemptCommand(cli: Cli): CommandUnknownOpts {
  return new Command("preempt").description(
    "remove the registrations of another key, so that its host can no longer write",
  )
    .argument("<device>")
    .requiredOption("--key <key>", "this host's key", key)
    .requiredOption("--victim <key>", "key whose registrations are removed", key)
    .option(
      "--type <number>",
      "reservation type, if the victim holds the reservation",
      type,
      TYPE_DEFAULT,
    )
    .option(
      "--no-abort",
      "use PREEMPT without ABORT: the victim's queued writes may still reach the disk",
    )
    .addOption(riskOption())
    .action((device, options) =>
      change(cli, device, options.acceptRisk, {
        kind: "preempt",
        key: options.key,
        victim: options.victim,
        type: options.type,
        abort: options.abort,
      })
    );
}

function clearCommand(cli: Cli): CommandUnknownOpts {
  return new Command("clear").description("remove all registrations and the reservation")
    .argument("<device>")
    .requiredOption("--key <key>", "this host's key", key)
    .addOption(riskOption())
    .action((device, options) =>
      change(cli, device, options.acceptRisk, { kind: "clear", key: options.key })
    );
}

/**
 * Inspects the disk, and runs the command if it is harmless or the user has accepted its risk.
 * Otherwise throws an error that says what the command would do.
 */
async function change(
  cli: Cli,
  device: string,
  accepted: Risk | undefined,
  command: ReservationCommand,
): Promise<void> {
  const hand = await open(cli, device);
  try {
    const consequence = consequenceOf(command, await hand.report());
    if (consequence !== null && consequence.risk !== accepted) {
      const { risk, would } = consequence;
      throw new ProblemError("storage.needs-consent", `--accept-risk=${risk}: ${would}`);
    }
    const failure = await hand.command(command);
    if (failure !== null) throw problemOf(device, failure);
    const report = await hand.report();
    if (cli.print.format === "json") return cli.print.json(reportJson(device, report));
    for (const line of stateLines(report)) cli.print.line(line);
  } finally {
    hand.close();
  }
}

async function open(cli: Cli, device: string): Promise<DiskHand> {
  return await DiskHand.open(await cli.wiring.disks(), device, cli.waitMs);
}

function riskOption() {
  return new Option(
    "--accept-risk <risk>",
    "accept the risk; without this option, the command only describes it",
  )
    .choices(RISKS);
}

/** Parses a reservation key of up to 16 hex digits, and adds leading zeros. */
function key(text: string): string {
  const digits = /^(?:0x)?([0-9a-f]{1,16})$/i.exec(text)?.[1];
  if (digits !== undefined) return digits.toLowerCase().padStart(KEY_DIGITS, "0");
  throw new InvalidArgumentError(`It must be 1 to ${KEY_DIGITS} hex digits.`);
}

function type(text: string): ReservationType {
  const found = TYPES.find((each) => String(each) === text);
  if (found !== undefined) return found;
  throw new InvalidArgumentError(`It must be one of ${TYPES.join(", ")}.`);
}
