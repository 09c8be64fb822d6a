/**
 * The verdict against the truth. One cluster runs resources of every kind. The standby is spoiled
 * for most of them, each in another way, and the others are controls. The test reads the verdict,
 * cuts the active host's power, and looks on the standby itself for what really runs.
 */
import assert from "node:assert/strict";
import { warningsOf } from "../../../mod/explain/warnings.ts";
import type { ResourceStatus, StatusDocument } from "../../../mod/node/view.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { promised } from "../../support/promised.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { type SystemdHost, systemdHostMissing } from "../../support/systemd_host.ts";
import { redisMissing } from "../databases/redis_world.ts";
import { type Case, CASES, COMMON, DATABASES, IMAGE_ID, OTHER_IMAGE_ID } from "./cases.ts";
import { CONTROL_INSTALL, CONTROL_STEPS } from "./control.ts";
import { type Site, until, withSite } from "./site.ts";

const MISSING = programsMissing("podman", "runc", "busybox", "qemu-system-x86_64", "fuser") ??
  programsMissing("nginx") ??
  redisMissing() ?? await namespacesMissing() ?? await systemdHostMissing();

const SPOILED = CASES.filter(({ spoil }) => spoil !== undefined);
const CONTROLS = CASES.filter(({ spoil }) => spoil === undefined);
const DEFINED = CASES.filter(({ properties }) => properties !== null);

function sectionOf({ id, properties }: Case): string {
  // Without restarts, a start that cannot work ends in `error` at once.
  const lines = [...properties ?? [], "max_restart 0", "max_relocate 0"];
  return `${id.replace(":", ": ")}\n${lines.map((line) => `\t${line}\n`).join("")}`;
}

function rulesText(): string {
  const ids = DEFINED.map(({ id }) => id).join();
  const last = CASES.findLast(({ after }) => after !== undefined);
  const group = [...last?.after ?? [], last?.id].join();
  return `node-affinity: pair\n\tresources ${ids}\n\tnodes nodeA:2,nodeB:1\n\tstrict 1\n\n` +
    `resource-affinity: group-app\n\tresources ${group}\n\taffinity positive\n\n` +
    `ordering: group-app-order\n\tresources ${group}\n\tstrict 1\n`;
}

async function write(host: SystemdHost, path: string, text: string): Promise<void> {
  const script = 'printf %s "$2" > /run/text; pentad config set "$1" --file /run/text';
  await host.must("sh", "-ec", script, "sh", path, text);
}

async function define({ active, network, images: [image = "", other = ""] }: Site): Promise<void> {
  await Promise.all(CASES.map(async ({ id, guest }) => {
    const folder = id.startsWith("ct:") ? "lxc" : "qemu-server";
    const path = `/etc/pve/nodes/nodeA/${folder}/${id.split(":")[1]}.conf`;
    const script = 'mkdir -p "${1%/*}"; printf %s "$2" > "$1"';
    if (guest !== undefined) await active.must("sh", "-ec", script, "sh", path, guest);
  }));
  await write(active, "ha/rules.cfg", rulesText());
  const text = DEFINED.map(sectionOf).join("\n");
  const pinned = text.replaceAll(IMAGE_ID, image).replaceAll(OTHER_IMAGE_ID, other);
  await write(active, "ha/resources.cfg", pinned);
  await Promise.all(
    Object.entries(DATABASES).map(([name, port], at) => {
      const add = `pentad database add ${name} --agent heartbeat:redis --on nodeA,nodeB ` +
        `--address ${network.address(200 + at)}/24 --param config=/run/${name}/redis.conf ` +
        `rundir=/run/${name} user=root port=${port} bin=/usr/bin/redis-server`;
      return active.must("sh", "-c", add);
    }),
  );
}

async function spoil(standby: SystemdHost, cases: readonly Case[]): Promise<void> {
  const scripts = cases.flatMap((each) => each.spoil?.[0] ?? []);
  await standby.must("sh", "-ec", [...scripts, "systemctl daemon-reload"].join("\n"));
}

/** The IDs of the cases whose services really run on a host. */
async function running(host: SystemdHost): Promise<ReadonlySet<string>> {
  const lines = CASES.map(({ id, runs }) =>
    `if { ${runs}; } > /dev/null 2>&1; then echo ${id}; fi`
  );
  return new Set((await host.must("sh", "-c", lines.join("\n"))).split("\n"));
}

/** Describes the cases whose resources do not pass the test. */
function failing(
  { resources }: StatusDocument,
  cases: readonly Case[],
  test: (resource: ResourceStatus, each: Case) => boolean,
): readonly string[] {
  return cases.flatMap((each) => {
    const resource = resources.find(({ id }) => id === each.id);
    if (resource !== undefined && test(resource, each)) return [];
    const { state, node, reason, detail, protection } = resource ?? {};
    const verdict = `${protection?.cause}: ${protection?.reason}`;
    return `${each.id}: ${state} on ${node} (${reason}; ${detail}); ${verdict}`;
  });
}

async function allProtected({ active, standby }: Site): Promise<void> {
  await until(standby, "all run on nodeA, and are protected", async (status) => {
    const open = failing(
      status,
      CASES,
      (resource, { isSpoiledEarly }) =>
        resource.state === "started" && resource.node === "nodeA" &&
        (isSpoiledEarly ?? resource.protected === true),
    );
    if (open.length > 0) return open;
    // The same probes are the truth later, so they must be seen to succeed.
    const real = await running(active);
    return CASES.map(({ id }) => id).filter((id) => !real.has(id));
  });
  assert.deepEqual([...await running(standby)].filter((id) => id !== ""), []);
}

async function verdictOf({ standby, voter }: Site): Promise<StatusDocument> {
  await spoil(standby, SPOILED.filter(({ isSpoiledEarly }) => !isSpoiledEarly));
  const status = await until(
    voter,
    "the verdict names each cause",
    (status) =>
      failing(
        status,
        SPOILED,
        ({ protection }, { spoil }) =>
          protection?.code === "ha.unprotected" &&
          spoil?.slice(1).includes(protection.cause ?? "") === true,
      ),
  );
  assert.deepEqual(failing(status, CONTROLS, (resource) => resource.protected === true), []);
  const warnings = warningsOf(status).map(({ what }) => what).join("\n");
  const named = CONTROLS.filter(({ id }) => new RegExp(`${id}(?![\\w-])`).test(warnings));
  assert.deepEqual(named, [], warnings);
  return status;
}

async function compare({ network, active, standby }: Site, verdict: StatusDocument): Promise<void> {
  await network.plug(0, false);
  await active.powerCut();
  const isProtected = (id: string) => verdict.resources.find((each) => each.id === id)?.protected;
  // A failed resource is retried, so each outcome is noted when it is first seen.
  const given = new Set<string>();
  await until(standby, "every resource has run or failed", async (status) => {
    const real = await running(standby);
    return failing(status, CASES, ({ id, state, node }) => {
      // A protected resource may pass through `recovery` on its way.
      const hasNoNode = state === "recovery" && !isProtected(id);
      const hasFailed = hasNoNode || (state === "error" && node === "nodeB");
      if (hasFailed) given.add(id);
      return given.has(id) || real.has(id);
    });
  });
  const real = await running(standby);
  const broken = CASES.map(({ id }) => id).filter((id) => isProtected(id) && !real.has(id));
  promised(broken.length === 0, `protected, but not taken over: ${broken.join(", ")}`);
  const harmless = SPOILED.map(({ id }) => id).filter((id) => real.has(id));
  assert.deepEqual(harmless, [], "called unprotected, but taken over");
}

Deno.test("a resource is taken over if and only if the verdict called it protected", {
  ignore: isSkipped("the verdict against the truth", MISSING),
}, async (t) => {
  assert.ok(SPOILED.length >= 25);
  const install = [COMMON, CONTROL_INSTALL, ...CASES.flatMap((each) => each.install ?? [])].join(
    "\n",
  );
  await withSite(install, async (site) => {
    let verdict: StatusDocument | null = null;
    const steps: readonly (readonly [string, () => Promise<unknown>])[] = [
      ...CONTROL_STEPS.map(([name, step]) => [name, () => step(site)] as const),
      ["resources of every kind are added", async () => {
        await spoil(site.standby, SPOILED.filter(({ isSpoiledEarly }) => isSpoiledEarly));
        await define(site);
      }],
      ["with a sound standby, they are protected", () => allProtected(site)],
      ["ha add says at once which nodes are not ready", () => added(site)],
      [`${SPOILED.length} ways to spoil the standby are noticed`, async () => {
        verdict = await verdictOf(site);
      }],
      ["after a power cut, exactly the protected ones run", async () => {
        if (verdict !== null) await compare(site, verdict);
      }],
    ];
    for (const [name, step] of steps) if (!await t.step(name, async () => void await step())) break;
  });
});

/** Only the first two hosts have the program. */
async function added({ active }: Site): Promise<void> {
  const words = ["exec:spare", "--command", "/opt/bin/spare"];
  const { code, err } = await active.run("pentad", "ha", "add", ...words);
  assert.equal(code, 0, err);
  assert.match(err, /nodeC is not ready: \/opt\/bin\/spare is missing/);
  assert.doesNotMatch(err, /node[AB] is not ready/);
}
