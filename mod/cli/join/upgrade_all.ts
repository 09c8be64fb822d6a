/**
 * `pentad upgrade FILE --all`: upgrades all nodes, one after the other, over SSH. The next node is
 * upgraded only once all nodes are back, so a broken version affects at most one node. Nodes that
 * already run that build are skipped, so rerunning the command resumes the upgrade.
 *
 * @module
 */
import { type Build, buildName } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere, outOfTouch } from "../../explain/mod.ts";
import { type Description, readDescription } from "../../join/mod.ts";
import type { NodeStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { settledStatus } from "../client/settled_status.ts";
import { whileSafe } from "../install/disarming.ts";
import { placesBelow } from "../install/places.ts";
import { versionOf } from "../install/program_file.ts";
import { LOSE_FEATURES, mustAllowSwitch, type SwitchOptions } from "../install/run.ts";
import { runThere, withCopy } from "./far_program.ts";
import { onNode } from "./member_login.ts";
import { untrusted } from "./trust.ts";

const LOOK_MS = 500;

interface UpgradeAllOptions extends SwitchOptions {
  readonly file: string;
  readonly remotePentad: readonly string[];
}

/** Upgrades all other nodes; the caller then upgrades this one. */
export async function upgradeOthers(cli: Cli, options: UpgradeAllOptions): Promise<void> {
  const { file, remotePentad, losesFeatures } = options;
  const next = await versionOf(file);
  // Check here first: the other nodes may run a version that does not check.
  await mustAllowSwitch(cli, placesBelow(""), { program: next, losesFeatures });
  const { nodes } = await mustBeWhole(cli);
  const others = nodes.filter(({ self }) => !self);
  // In a non-interactive run, first test the SSH login to nodes for which the cluster has no keys.
  // In an interactive run, the user can confirm each host key and enter a password when prompted.
  const strangers = cli.io.inputTerminal ? [] : await untrusted(cli, nodes.map(({ name }) => name));
  const isStranger = nodes.some(({ name, self }) => self && strangers.includes(name));
  for (const { name } of others.filter((each) => isStranger || strangers.includes(each.name))) {
    // deno-lint-ignore no-await-in-loop -- the first refusal aborts the command
    await onNode(cli, name, remotePentad, () => Promise.resolve());
  }
  // The command on a node that runs a released version would not disarm HA itself.
  await whileSafe(cli, next, async () => {
    for (const { name } of others) {
      // deno-lint-ignore no-await-in-loop -- one node after the other
      await upgradeNode(cli, name, { ...options, next });
    }
  });
}

async function upgradeNode(
  cli: Cli,
  name: string,
  { file, remotePentad, losesFeatures, next }: UpgradeAllOptions & { readonly next: Build },
): Promise<void> {
  const title = `pentad ${buildName(next)}`;
  let isOld = true;
  await onNode(cli, name, remotePentad, async (work) => {
    const describe = async () =>
      readDescription(await work.far(["join", "describe"]).catch(() => null));
    const before = await describe();
    isOld = runsBuild(before, next) !== "yes";
    if (!isOld) return cli.print.note(`${name}: already has ${title}`);
    await mustBeWhole(cli);
    const waits = ["--wait", String(cli.waitMs / 1000)];
    // The versions that report no build do not know this option either.
    const risk = losesFeatures && before?.build !== undefined
      ? ["--accept-risk", LOSE_FEATURES]
      : [];
    await withCopy(work, file, (path) => {
      return runThere(work, [...remotePentad, "--json", ...waits, "upgrade", path, ...risk]);
    });
    await until(cli, `${name} is not running ${title}`, async () => {
      return runsBuild(await describe(), next) !== "no";
    });
  });
  if (!isOld) return;
  await until(cli, `the cluster has not fully recovered since ${name} was upgraded`, async () => {
    return missing(await settledStatus(cli)) === null;
  });
  cli.print.note(`${name}: ${title} is in use`);
}

/**
 * Whether the daemon that described itself as `there` runs the build `next`. `perhaps`: it has the
 * same number, but reports no build. Such a node is not skipped; if it has that very file already,
 * its own `pentad upgrade` does nothing.
 */
export function runsBuild(
  there: Pick<Description, "version" | "build"> | null,
  next: Build,
): "yes" | "perhaps" | "no" {
  if (there?.version !== next.version) return "no";
  if (there.build === undefined) return "perhaps";
  return there.build === next.build ? "yes" : "no";
}

/** Throws if the cluster cannot currently tolerate losing a node. */
async function mustBeWhole(cli: Cli): Promise<StatusDocument> {
  const status = await settledStatus(cli);
  const why = missing(status);
  if (why !== null) throw notNow(why);
  return status;
}

/** Returns a clause that says why the cluster is not fully healthy; null if it is. */
function missing({ nodes, quorate, config }: StatusDocument): string | null {
  const absent = nodes.find((node: NodeStatus) => !node.self && !isThere(node.state));
  if (absent !== undefined) return `${absent.name} is ${absent.state}`;
  for (const { name } of nodes) {
    const apart = outOfTouch({ nodes }, name);
    if (apart.length > 0) return `${name} is not in contact with ${apart.join(", ")}`;
  }
  return quorate && config.writable ? null : "the configuration cannot be changed";
}

async function until(cli: Cli, late: string, done: () => Promise<boolean>): Promise<void> {
  for (const end = performance.now() + cli.waitMs; !await done();) {
    if (performance.now() > end) throw notNow(late);
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

function notNow(why: string): ProblemError {
  return new ProblemError("install.not-all", why);
}
