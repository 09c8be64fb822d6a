/**
 * `pentad check reboot` and `pentad check upgrade [FILE]`: whether this node can be rebooted or
 * upgraded now.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { buildName, THIS_BUILD } from "../../base/build/build.ts";
import { FORMATS } from "../../base/text/formats.ts";
import { EXIT } from "../../base/problem/exit.ts";
import { freeBytesAt } from "../../host/linux/fs/free_space.ts";
import { infoAt } from "../../host/linux/fs/files.ts";
import { systemctl, systemdRuns } from "../../host/linux/system/systemd.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Finding } from "../check/finding.ts";
import { printFindings } from "../check/print.ts";
import {
  type Installed,
  type NextProgram,
  type Outlook,
  rebootFindings,
  upgradeFindings,
} from "../check/readiness.ts";
import type { Cli } from "../cli.ts";
import { packageKind } from "../install/packaged.ts";
import { placesBelow } from "../install/places.ts";
import { isOwnPlace, programItem } from "../install/plan.ts";
import { versionOf } from "../install/program_file.ts";
import { settledStatus } from "../client/settled_status.ts";
import { foresee } from "./simulate.ts";

/** Seconds allowed for a node's clean shutdown when its reboot is simulated. */
const GONE_SECONDS = 30;
const CODES = "exit code 0: yes, 3: with warnings, 7: no";

export function rebootCommand(cli: Cli): CommandUnknownOpts {
  return new Command("reboot")
    .description(
      `check whether this node can be rebooted now, and which resources would move; ${CODES}`,
    )
    .action(async () => {
      const status = await settledStatus(cli);
      const outlook = await outlookOf(cli, status);
      tell(cli, "reboot", rebootFindings(status, outlook, await isEnabled()));
    });
}

export function upgradeCommand(cli: Cli): CommandUnknownOpts {
  return new Command("upgrade")
    .description(`check whether this node can be upgraded now; ${CODES}`)
    .argument("[file]", "the new pentad executable, as for pentad upgrade")
    .action(async (file) => {
      const status = await settledStatus(cli);
      const next = file === undefined ? null : await programIn(cli, file);
      tell(cli, "upgrade", upgradeFindings(status, installedHere(cli), next));
    });
}

/**
 * Prints the findings. A failed check means that it is not safe to reboot or upgrade now, which is
 * reported with a dedicated exit code.
 */
function tell(cli: Cli, what: string, findings: readonly Finding[]): void {
  const has = (level: Finding["level"]) => findings.some((each) => each.level === level);
  cli.exit = has("fail") ? EXIT.unsafe : has("warn") ? EXIT.degraded : EXIT.ok;
  if (cli.print.format === "json") {
    const [schema, ok] = ["pentad.check-ready/1", !has("fail")];
    return cli.print.json({ schema, what, ok, findings });
  }
  printFindings(cli, findings);
}

/**
 * The simulated effect of a reboot; null if nothing would move, or if no simulation is possible.
 */
async function outlookOf(cli: Cli, status: StatusDocument): Promise<Outlook | null> {
  const self = status.nodes.find((node) => node.self);
  if (self === undefined || self.resources.length === 0 || status.ha.mode !== "armed") return null;
  return await foresee(cli, [
    { event: "shutdown", node: self.name, how: "poweroff" },
    { event: "delay", seconds: GONE_SECONDS },
    { event: "power", node: self.name, to: "off" },
  ]);
}

async function programIn(cli: Cli, file: string): Promise<NextProgram> {
  const { lackedUses, useText } = await import("../install/going_back.ts");
  const places = placesBelow("");
  const program = await versionOf(file);
  const uses = await lackedUses(cli, places, program);
  return {
    version: buildName(program),
    formats: program.formats,
    bytes: infoAt(file)?.size ?? 0,
    inUse: programItem(places.program, file).isDone(),
    lacks: uses.map((use) => ({ what: useText(use), remedy: use.feature.remedy })),
  };
}

function installedHere(cli: Cli): Installed {
  const places = placesBelow("");
  const isInstalled = packageKind(cli) !== null ||
    (infoAt(places.program) !== null && isOwnPlace(places, places.program));
  const free = [nearest(places.versions), "/var"].map(freeBytesAt).filter((bytes) =>
    bytes !== null
  );
  return {
    version: buildName(THIS_BUILD),
    formats: FORMATS,
    managed: systemdRuns() && isInstalled,
    freeBytes: free.length === 0 ? null : Math.min(...free),
  };
}

/** Returns the path if it exists, otherwise the nearest existing directory above it. */
function nearest(path: string): string {
  if (path === "" || infoAt(path) !== null) return path || "/";
  return nearest(path.slice(0, path.lastIndexOf("/")));
}

async function isEnabled(): Promise<boolean | null> {
  if (!systemdRuns()) return null;
  return (await systemctl("is-enabled", "--quiet", "pentad.service")).success;
}
