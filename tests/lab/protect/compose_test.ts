/**
 * Compose projects are protected with the manual's commands, lose their host while clients write, move
 * back, are updated, and become plain projects again.
 *
 * PENTAD_LAB_PROJECTS="SHAPE=ENGINE …" selects the projects. The engine `docker` needs docker.io and
 * a compose program.
 */
import assert from "node:assert/strict";
import { INSTALLED_KERNEL } from "../../../scripts/lab/kernel.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { SHAPES } from "../../host/compose/shapes.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { buildImages, type Engine, Project, SET_UP } from "./compose_project.ts";
import { Site } from "./site.ts";

/** A lab host needs half a minute to start a project, and a takeover starts them all. */
const WORK_SECONDS = 3 * BEGIN_SECONDS;
const WANTED = Deno.env.get("PENTAD_LAB_PROJECTS") || "application=podman";
/** Debian's newer user-mode kernels cannot publish a container's port. */
const WITH_NAT = { kernel: INSTALLED_KERNEL.command };

const missing = labMissing() ??
  programsMissing("drbdadm", "systemctl", "podman-compose", "iptables-legacy", "busybox", "curl");

type Step = readonly [what: string, take: () => Promise<void>];

function stepsOf(site: Site, words: readonly string[]): readonly Step[] {
  const projects = words.map((word, at) => {
    const [name, engine] = word.split("=");
    const shape = SHAPES.find((each) => each.name === name);
    assert.ok(shape && (engine === "docker" || engine === "podman"), `${word} is not SHAPE=ENGINE`);
    return new Project(site, shape, engine, at);
  });
  const engines = [...new Set(projects.map(({ engine }) => engine))];
  const each = (what: string, take: (site: Site, project: Project) => Promise<void>) =>
    projects.map((project): Step => [`${project.name} ${what}`, () => take(site, project)]);
  return [
    ["both hosts have the engines", () => prepare(site, engines)],
    ...each("runs with data", install),
    ...each("is protected", protect),
    ["their host loses power, and the clients go on", () => takeOver(site, projects)],
    ["the host returns, and starts nothing", () => comeBack(site, projects)],
    ...each("moves to the host that has returned", moveBack),
    ["there are new images", () => build(site, site.nodes[0], engines, "two")],
    ...each("is updated", update),
    ...each("is plain", unprotect),
  ];
}

async function prepare(site: Site, engines: readonly Engine[]): Promise<void> {
  const script = engines.map((engine) => SET_UP[engine]).join("\n");
  await Promise.all(site.nodes.map((node) => site.run(node, script)));
  await build(site, site.nodes[0], engines, "one");
}

async function build(site: Site, node: LabNode, engines: readonly Engine[], version: string) {
  for (const engine of engines) await site.run(node, buildImages(engine, version));
}

function addressOf({ lab }: Site, { name }: LabNode): string {
  return lab.network.address(name, 1);
}

/** Runs a command of the manual, and prints what the user sees. */
async function type(site: Site, node: LabNode, command: string): Promise<string> {
  const { out, err } = await site.run(node, `${command} --wait ${WORK_SECONDS}`);
  console.log(`${node.name}# ${command}\n${err}${out}`);
  return out;
}

async function install(site: Site, project: Project): Promise<void> {
  await site.run(site.nodes[0], project.install);
  await project.client.goOn(addressOf(site, site.nodes[0]));
}

async function protect(site: Site, { client, address, protect }: Project): Promise<void> {
  const [first] = site.nodes;
  const out = await client.writeDuring(addressOf(site, first), type(site, first, protect));
  assert.match(out, /survives the loss of any one host/);
  await site.slowDownMonitors();
  await client.goOn(address);
}

async function takeOver(site: Site, projects: readonly Project[]): Promise<void> {
  const [first, second] = site.nodes;
  await site.untilProtected(second);
  const counts = projects.map(({ client }) => client.count);
  const taken = (async () => {
    await until("all clients write", BEGIN_SECONDS, () => {
      return projects.every(({ client }, at) => client.count > (counts[at] ?? 0));
    });
    await first.host.cut();
    await second.until("h2 takes over", ({ resources }) => {
      return resources.every(({ state, node }) => state === "started" && node === second.name);
    }, WORK_SECONDS);
  })();
  await Promise.all(projects.map(({ client, address }) => client.writeDuring(address, taken)));
  for (const project of projects) {
    await project.client.goOn(project.address);
    assert.equal(await project.version(project.address), "one");
  }
}

async function comeBack(site: Site, projects: readonly Project[]): Promise<void> {
  const [first] = site.nodes;
  await site.whole();
  await site.untilProtected(first);
  for (const { client, address, running } of projects) {
    assert.equal((await site.run(first, running)).out, "");
    await client.goOn(address);
  }
}

/** The power cut has left that host's engine with containers, ports and addresses that are gone. */
async function moveBack(site: Site, { client, address, name }: Project): Promise<void> {
  const [first, second] = site.nodes;
  const move = `pentad ha relocate group:${name} ${first.name}`;
  await client.writeDuring(address, type(site, second, move));
  await client.goOn(address);
  await site.run(second, `pentad ha logs container:${name}`);
}

async function update(site: Site, project: Project): Promise<void> {
  const { client, address } = project;
  await client.writeDuring(address, type(site, site.nodes[1], project.update));
  await client.goOn(address);
  assert.equal(await project.version(address), "two");
}

async function unprotect(site: Site, project: Project): Promise<void> {
  const { client, engine, running } = project;
  const [first, second] = site.nodes;
  await client.writeDuring(project.address, type(site, second, project.unprotect));
  await client.goOn(addressOf(site, first));
  assert.equal(await project.version(addressOf(site, first)), "two");
  const policies = `${engine} inspect --format '{{.HostConfig.RestartPolicy.Name}}' $(${running})`;
  assert.match((await site.run(first, policies)).out, /always|unless-stopped/);
  await site.run(first, `systemctl is-enabled ${engine === "podman" ? "podman-restart" : engine}`);
  console.log(`${client.count} confirmed writes are there`);
}

Deno.test({
  name: `${WANTED}: protect, a power cut, a move, an update and unprotect lose no confirmed write`,
  ignore: isSkipped("compose projects on DRBD", missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      for (const [what, take] of stepsOf(site, WANTED.split(" "))) {
        await take();
        site.tell(what);
      }
    }, WITH_NAT),
});
