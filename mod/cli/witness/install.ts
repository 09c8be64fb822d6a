/**
 * `pentad witness install`: installs the program, its unit and settings on a host that is only a
 * witness.
 *
 * @module
 */
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { asRoot } from "../install/as_root.ts";
import { packageKind } from "../install/packaged.ts";
import { packagedPlaces, type Places, placesBelow, WITNESS_UNIT } from "../install/places.ts";
import { fileItem, type Item, linkItem, refuseForeign } from "../install/plan.ts";
import { placeOf, versionOf } from "../install/program_file.ts";
import { planWitnessSettings } from "../install/settings_item.ts";
import { withRemedy } from "../remedy.ts";
import { refuseMember } from "./member.ts";
import { startWitness, waitForWitness } from "./service.ts";
import { listenAddressOf, witnessSettings } from "./settings.ts";

/** Timeout for the server to start, including time to unpack the self-extracting executable. */
const SERVING_MS = 300_000;

/** The options for installing a witness server. */
export interface WitnessInstallOptions {
  readonly root: string;
  readonly listen: string | undefined;
  readonly dryRun: boolean;
}

/**
 * Installs the witness server. Safe to run again after a completed or interrupted installation.
 * Running it from a newer version of pentad upgrades the server. Returns true if it is running.
 */
export async function installWitness(cli: Cli, ask: WitnessInstallOptions): Promise<boolean> {
  const { root, listen, dryRun } = ask;
  refuseMember(root);
  const { file } = cli.wiring;
  if (file === null) {
    throw new ProblemError("install.no-file", "this pentad is running from source");
  }
  if (listen !== undefined && listenAddressOf(listen) === null) {
    throw new ProblemError("cli.usage", `--listen must be PORT or HOST:PORT, not "${listen}"`);
  }
  const isPackaged = root === "" && packageKind(cli) !== null;
  const places = isPackaged ? packagedPlaces("") : placesBelow(root);
  const settings = listen === undefined
    ? null
    : planWitnessSettings(places.witnessSettings, listen);
  const items = [...(settings?.items ?? []), ...(isPackaged ? [] : await programIn(places, file))];
  refuseForeign(items);
  const missing = items.filter((each) => !each.isDone());
  if (!dryRun) { for (const each of missing) asRoot(() => each.make()); }
  if (cli.print.format === "json") {
    const lines = missing.map(({ path, what }) => `${path}   ${what}`);
    cli.print.json({ schema: "pentad.install/1", dry_run: dryRun, items: lines, left: [] });
  } else for (const { path, what } of missing) cli.print.line(`${path}   ${what}`);
  for (const note of settings?.notes ?? []) cli.print.note(note);
  if (dryRun) {
    cli.exit = missing.length === 0 ? EXIT.ok : EXIT.changes;
    return false;
  }
  const failure = await startWitness(root);
  if (failure === "") {
    cli.print.note("systemd is not running here: start pentad witness serve yourself");
    return false;
  }
  const why = failure ?? await waitForWitness(witnessSettings({}).state, SERVING_MS);
  if (why !== null) {
    const remedy = "see journalctl -u pentad-witness, then run pentad witness install again";
    throw withRemedy(new ProblemError("witness.no-server", why), remedy);
  }
  cli.print.note("the witness server is running; see systemctl status pentad-witness");
  return true;
}

/**
 * Returns the installation steps for the executable and its systemd unit. They are not needed if
 * pentad was installed from a package, which provides both files.
 */
async function programIn(places: Places, file: string): Promise<readonly Item[]> {
  const { item, target } = await placeOf(places, file, (await versionOf(file)).version);
  return [
    item,
    linkItem(places, places.program, target),
    fileItem(places.witnessUnit, WITNESS_UNIT, { mode: 0o644, what: "the unit" }),
  ];
}
