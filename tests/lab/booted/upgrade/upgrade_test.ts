/**
 * A pair of 0.4.0 with a whole server, a database, a job and a guest takes the commands of
 * docs/updates.md under writes, on booted hosts with real DRBD.
 *
 * PENTAD_LAB_PACKAGE names the newer Debian package. PENTAD_LAB_KEEP names a directory that keeps the
 * site. A kept site begins with 0.4.0 again, but with the files that the earlier run has left.
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../../mod/base/build/build.ts";
import { MACHINE_NAMES, type MachineName } from "../../../../scripts/lab/debian/machines.ts";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import manifest from "../../../../deno.json" with { type: "json" };
import { releaseMissing } from "../../../daemon/built.ts";
import { shellBlocks } from "../../../support/manual.ts";
import { promised } from "../../../support/promised.ts";
import { isSkipped, programsMissing } from "../../../support/skip.ts";
import { buildPackage, buildReleasedPackage } from "../../../twin/packages.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { printEvidence } from "../evidence.ts";
import { peerOf } from "../gates/site.ts";
import { log } from "../servers/steps.ts";
import { SERVICES } from "../services.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";
import { protectAll, provideReleasedSite } from "./site.ts";
import { Workload } from "./workload.ts";

const NAME =
  "a pair of 0.4.0 is upgraded, rolled back and upgraded again, and survives a power cut";
const PAGE = "updates.md";
const SURVIVES = /^All 3 services survive the loss of any one host/;
const PROGRAMS = [
  "systemd-nspawn",
  "redis-server",
  SERVICES.postgresql.program,
  SERVICES.guest.program,
];

/** A change of version, as the manual has it. */
interface Switch {
  readonly version: string;
  readonly command: string;
  /** What the manual has the user run on a host before the command. */
  readonly before?: string;
}

function readManual(): { upgrade: Switch; rollback: Switch } {
  const page = Deno.readTextFileSync(new URL(`../../../../docs/${PAGE}`, import.meta.url));
  const [, upgrade, rollback] = /with the package \| `(.+)` \| `(.+)` \|/.exec(page) ?? [];
  const [check] = shellBlocks(PAGE, "A new version of pentad");
  assert.ok(upgrade && rollback && check, "the manual has the commands");
  return {
    upgrade: { version: manifest.version, command: upgrade },
    rollback: { version: FIFTH_RELEASE.version, command: rollback, before: check },
  };
}

/** Types the commands on one machine, answers apt's question, and waits until the version runs. */
async function switchVersion(site: BootedSite, name: MachineName, to: Switch): Promise<void> {
  const install = `cd; echo y | ${to.command}`;
  if (name === "witness") {
    const readPid = () => site.run(name, "systemctl show --value -p MainPID pentad-witness");
    const former = await readPid();
    await site.run(name, install);
    assert.ok(![former, "0"].includes(await readPid()), "the witness server has restarted");
    return assert.equal(await site.run(name, "dpkg-query -Wf '${Version}' pentad"), to.version);
  }

  if (to.before !== undefined) console.log(await site.run(name, `cd; ${to.before}`));
  await site.run(name, install);
  await site.nodes[peerOf(name)].until(`${name} runs ${to.version}`, ({ nodes }) => {
    return nodes.some((node) => node.name === name && node.version?.startsWith(`${to.version}+`));
  }, BEGIN_SECONDS);
}

/** Returns the ID of each service's oldest process on a host. */
async function listProcesses(site: BootedSite, node: NodeName): Promise<Record<string, string>> {
  const listed = await site.run(node, "ps -e -o comm=,pid= --sort=start_time");
  const rows = listed.split("\n").map((line) => line.split(/ +/));
  return Object.fromEntries(PROGRAMS.flatMap((program) => {
    const pid = rows.find(([name]) => name === program)?.[1];
    return pid === undefined ? [] : [[program, pid]];
  }));
}

/** Checks that only the active host runs the services, beside the standby's replica of the database. */
async function expectPlacement(site: BootedSite, active: NodeName) {
  const own = await listProcesses(site, active);
  const standby = await listProcesses(site, peerOf(active));
  const copies = Object.keys(standby).filter((each) => each !== SERVICES.postgresql.program);
  promised(copies.length === 0, `the standby runs ${copies.join(", ")}`);
  assert.deepEqual(Object.keys(own), PROGRAMS);
  return { active: own, standby };
}

/** Waits until `pentad status` on both hosts calls everything protected, and warns of nothing. */
async function expectProtected(site: BootedSite): Promise<void> {
  await site.heal();
  const script = "until pentad status --full > /run/screen; do sleep 5; done; cat /run/screen";
  for (const screen of await Promise.all(NODE_NAMES.map((node) => site.run(node, script)))) {
    assert.match(screen, SURVIVES);
  }
}

async function play(site: BootedSite): Promise<void> {
  const { upgrade, rollback } = readManual();
  const active = await protectAll(site);
  const standby = peerOf(active);
  await using workload = await Workload.start(site, active);
  const conclude = async (stage: string) => {
    await expectProtected(site);
    log(`${stage}: ${await workload.check()}`);
    return await expectPlacement(site, workload.active);
  };
  let processes = await conclude(`${FIFTH_RELEASE.version} protects everything on ${active}`);

  // A restart fails the test only at its end, because the later stages may have more to report.
  const restarts: string[] = [];
  const expectSame = (stage: string, before: object, after: object) => {
    const [was, is] = [JSON.stringify(before), JSON.stringify(after)];
    if (was === is) return;
    restarts.push(stage);
    log(`${stage}: a service has restarted: ${was} became ${is}`);
  };

  // Each host is upgraded once beside an older peer, and once beside a newer one.
  const rounds = [
    [upgrade, [standby, active, "witness"]],
    [rollback, [standby, active]],
    [upgrade, [active, standby]],
  ] as const;
  for (const [to, machines] of rounds) {
    for (const name of machines) {
      await switchVersion(site, name, to);
      const stage = `${name} has ${to.version}`;
      const before = processes;
      processes = await conclude(stage);
      expectSame(stage, before, processes);
    }
  }

  await site.cutPower(active);
  workload.expectTakeover(standby);
  await site.nodes[standby].until("it takes everything over", ({ resources }) => {
    return resources.every(({ state, node }) => state === "started" && node === standby);
  }, BEGIN_SECONDS);
  log(`${active} has lost power: ${await workload.check()}`);

  const takenOver = await listProcesses(site, standby);
  await site.boot(active);
  const stage = `${active} is back`;
  expectSame(stage, takenOver, (await conclude(stage)).active);
  assert.deepEqual(restarts, [], "nothing restarts");
}

const missing = labMissing() ?? releaseMissing(FIFTH_RELEASE) ??
  programsMissing("debootstrap", "python3", "redis-cli");

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = Deno.makeTempDirSync({ prefix: "pentad-upgrade-" });
  cleanup.defer(() => Deno.removeSync(folder, { recursive: true }));
  const packages = {
    "OLD.deb": await buildReleasedPackage(folder, FIFTH_RELEASE),
    "NEW.deb": Deno.env.get("PENTAD_LAB_PACKAGE") ?? await buildPackage(folder),
  };

  const keep = Deno.env.get("PENTAD_LAB_KEEP");
  const site = await provideReleasedSite(packages, keep);
  cleanup.defer(() => keep === undefined ? site.lab.close() : site.cutPower(...MACHINE_NAMES));
  cleanup.defer(() => site.hangUp());
  try {
    await play(site);
  } catch (error) {
    await printEvidence(site);
    throw error;
  }
});
