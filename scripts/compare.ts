/**
 * `deno task compare --hosts pve1,pve2 [OPTIONS]`
 *
 * Gives the same commands of Proxmox VE to twin guests on its own storage, the reference, and on
 * pentad's, the candidate. It fails if they differ in a way that docs/reference/proxmox-storage.md does not list.
 *
 *     --ssh COMMAND        reaches a host as root; `ssh -o BatchMode=yes root@%h`, where %h is its name
 *     --reference ID       local-lvm, or another storage of the type lvmthin or zfspool
 *     --storage ID         pentad
 *     --first-id N         the first of 100 free VMIDs; 990000
 *     --template VOLUME    a small template on both hosts; without one, there are no containers
 *     --root-size MIB      of a container; 32
 *     --seed N             1
 *     --commands N         200
 *     --steps KIND,…       plays these kinds in this order, with guests that are drawn; --list names them
 *     --cut COMMAND        cuts the power of the second host, WITH ALL ITS GUESTS; %h is its name
 *     --boot COMMAND       restores its power
 *     --cut-every N        commands from one cut to the next, a third of them without the host; 66
 *     --state FILE         saves the run there, and continues it if the file exists; compare-state.json
 *     --stop               stops at a difference, and leaves the guests as they are
 *     --keep               leaves the guests at the end, and after Ctrl-C
 *     --verbose            prints each command and the end of its output
 *     --yes                does not ask
 *
 * @module
 */
import { shellWord } from "../mod/base/text/shell_word.ts";
import { Cluster, CLUSTER_OPTIONS } from "./proxmox/cluster.ts";
import { KINDS } from "./proxmox/draw.ts";
import { claimRange, writeImage } from "./proxmox/fixtures.ts";
import { takeInventory } from "./proxmox/inventory.ts";
import { Pairs } from "./proxmox/pairs.ts";
import { POWER_STEPS, Run, type RunOptions } from "./proxmox/run.ts";
import { loadState, newState, type RunState, summarize } from "./proxmox/state.ts";
import { parseArguments, refuseArguments, wholeArgument } from "./usage.ts";

const { values } = parseArguments({
  options: {
    ...CLUSTER_OPTIONS,
    "template": { type: "string" },
    "root-size": { type: "string", default: "32" },
    "seed": { type: "string", default: "1" },
    "commands": { type: "string", default: "200" },
    "steps": { type: "string" },
    "cut": { type: "string" },
    "boot": { type: "string" },
    "cut-every": { type: "string", default: "66" },
    "state": { type: "string", default: "compare-state.json" },
    "stop": { type: "boolean", default: false },
    "keep": { type: "boolean", default: false },
    "verbose": { type: "boolean", default: false },
    "list": { type: "boolean", default: false },
  },
});

function readOptions(): RunOptions {
  const [cut, boot] = [values.cut, values.boot].map((command) =>
    command?.replaceAll("%h", values.hosts.split(",")[1] ?? "")
  );
  if (!cut !== !boot) refuseArguments("--cut and --boot need each other");
  const steps = values.steps?.split(",") ?? null;
  for (const kind of steps ?? []) {
    if (POWER_STEPS.includes(kind) && !cut) refuseArguments(`"${kind}" needs --cut and --boot`);
    if (![...KINDS, ...POWER_STEPS].includes(kind)) refuseArguments(`--list has no "${kind}"`);
  }

  return {
    seed: wholeArgument("seed", values.seed, 2 ** 32),
    commands: wholeArgument("commands", values.commands),
    steps,
    template: values.template && shellWord(values.template),
    // LVM would round the reference's size to its extents.
    rootMib: 4 * Math.ceil(wholeArgument("root-size", values["root-size"]) / 4),
    power: cut && boot
      ? { cut, boot, period: wholeArgument("cut-every", values["cut-every"]) }
      : null,
    statePath: values.state,
    stopsAtDifference: values.stop,
    isVerbose: values.verbose,
  };
}

async function beginOrContinue(
  cluster: Cluster,
  { commands, power, statePath }: RunOptions,
): Promise<RunState> {
  const storages = `${values.reference} and ${values.storage}`;
  const scope = `${storages} of ${values.hosts}, with the VMIDs ${cluster.range}`;
  if (saved !== null) {
    if (saved.scope !== scope) refuseArguments(`${statePath} belongs to a run on ${saved.scope}`);
    console.log(`Continuing the run in ${statePath}.`);
    return saved;
  }

  const cuts = power ? `CUTS THE POWER of ${cluster.second.name}` : "cuts no power";
  await claimRange(
    cluster,
    `This gives up to ${commands} commands to new guests on ${storages}, adds some to HA, and ${cuts}.`,
    values.yes,
  );
  await writeImage(cluster);
  return newState(scope, (await takeInventory(cluster)).leftovers);
}

if (values.list) {
  console.log([...KINDS, ...POWER_STEPS].join("\n"));
  Deno.exit();
}
const options = readOptions();
const saved = loadState(options.statePath);
const cluster = await Cluster.connect(values, { isSecondOff: saved?.isSecondOff ?? false });
const state = await beginOrContinue(cluster, options);

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => {
    if (interruption.signal.aborted) Deno.exit(1);
    console.log("Stopping after this step. Another Ctrl-C exits at once.");
    interruption.abort();
  });
}

console.log("Each step shows the seconds of the reference, of the candidate, and with all checks.");
const run = new Run(new Pairs(cluster, state), options);
const isClean = await run.play(interruption.signal) && !values.keep && await run.finish();
await cluster.disconnect();

console.log(summarize(state));
if (isClean) Deno.removeSync(options.statePath);
else {console.log(
    "Guests are left. The same command continues; with --commands 1, it only cleans up.",
  );}
Deno.exit(
  state.history.every(({ verdict }) => verdict === "same" || verdict === "accepted") ? 0 : 1,
);
