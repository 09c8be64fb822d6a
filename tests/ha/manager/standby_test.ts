/** Containers start only on nodes that have reported that they can run them. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { DOUBTFUL, UNABLE } from "../../../mod/ha/agents/agent_driver.ts";
import { LOOK_WAIT_MS } from "../../../mod/ha/manager/discovery.ts";
import { Desk } from "../desk.ts";

const SHOP = resourceId("container:shop");
const IMAGE = `docker.io/library/nginx:1.27@sha256:${"0".repeat(64)}`;
const SECTION = `container: shop\n\timage ${IMAGE}\n\tstate started\n`;
const FETCHING = `${UNABLE}its image is being fetched`;

function where(desk: Desk): string[] {
  return desk.nodes.filter(({ running }) => running.has(SHOP)).map(({ name }) => name);
}

function shown(desk: Desk) {
  const [resource] = desk.node(0).core.view().resources;
  assert.ok(resource);
  return resource;
}

Deno.test("a container starts on the node with its image; the others report what is missing", () => {
  const desk = new Desk(3);
  desk.node(0).lacks = desk.node(2).lacks = FETCHING;
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeB"], []]);
  const lacking = "cannot run it: its image is being fetched";
  assert.equal(shown(desk).standby, `nodeA ${lacking}; nodeC ${lacking}`);
  desk.write("ha/crm_commands", "migrate container:shop nodeC\n");
  desk.run(2000);
  assert.deepEqual(where(desk), ["nodeB"]);
  assert.match(desk.reasons.join("\n"), /nodeC cannot run it: its image is being fetched/);
  desk.node(2).lacks = null;
  desk.run(15_000);
  assert.equal(shown(desk).standby, `nodeA ${lacking}`);
  desk.write("ha/crm_commands", "maintenance nodeB on\n");
  desk.run(2000);
  assert.deepEqual([where(desk), desk.broken], [["nodeC"], []]);
});

Deno.test("a container whose image is on no node waits, and reports why", () => {
  const desk = new Desk(2);
  for (const node of desk.nodes) node.lacks = FETCHING;
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.deepEqual(where(desk), []);
  assert.match(shown(desk).reason, /nodeA cannot run it: its image is being fetched; nodeB cannot/);
  desk.node(1).lacks = null;
  desk.run(15_000);
  assert.deepEqual(where(desk), ["nodeB"]);
});

Deno.test("a missing directory that a disk may provide does not exclude a node", () => {
  const desk = new Desk(2);
  for (const node of desk.nodes) node.lacks = `${DOUBTFUL}"/srv/shop" does not exist here`;
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.equal(where(desk).length, 1);
  assert.match(shown(desk).standby ?? "", /may be unable to run it: "\/srv\/shop" does not exist/);
  assert.match(shown(desk).standby ?? "", /, and no disk moves with it$/);
  desk.write("ha/resources.cfg", `${SECTION}\nexec: mount\n\tcommand run\n`);
  desk.write(
    "ha/rules.cfg",
    "resource-affinity: a\n\tresources exec:mount,container:shop\n\taffinity positive\n",
  );
  desk.run(2000);
  assert.match(shown(desk).standby ?? "", /does not exist here$/);
});

Deno.test("a check without an answer is shown, and is not taken for a missing directory", () => {
  const desk = new Desk(2);
  for (const node of desk.nodes) node.lacks = `${DOUBTFUL}paths: it did not finish in 20000 ms`;
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  assert.equal(where(desk).length, 1);
  assert.match(shown(desk).standby ?? "", /may be unable to run it: paths: .* in 20000 ms$/);
});

Deno.test("a node that reports nothing, like an older version, is not assigned a container", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write("ha/resources.cfg", SECTION);
  desk.run(2000);
  const [home = ""] = where(desk);
  const [first, second] = desk.nodes.filter(({ name }) => name !== home);
  assert.ok(first && second);
  // An older daemon replaces it: that version does not support containers, so it does not probe for
  // them.
  const old = desk.restart(desk.nodes.indexOf(first));
  old.holdLooks = true;
  desk.run(2000);
  desk.write("ha/crm_commands", `maintenance ${home} on\n`);
  desk.run(LOOK_WAIT_MS);
  assert.deepEqual([where(desk), desk.broken], [[second.name], []]);
  assert.match(shown(desk).standby ?? "", new RegExp(`${old.name} has not yet reported whether`));
});
