/** What a node does to keep the outage of a database short. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { COMMANDS_FILE, PROTECTED_FILE } from "../../../mod/base/tree_paths.ts";
import { Desk, type DeskNode } from "../desk.ts";

const DATABASE = resourceId("ocf:shop");
const ADDRESS = resourceId("ip:shop");

/** Returns a cluster with a database and its address, the node that runs them, and another. */
function serving(): { desk: Desk; writer: DeskNode; other: DeskNode } {
  const desk = new Desk(3);
  desk.run(2000);
  const both = `\tresources ${DATABASE},${ADDRESS}\n`;
  desk.writeAll({
    "ha/resources.cfg": "ocf: shop\n\tagent heartbeat:pgsqlms\n\nip: shop\n\taddress 10.0.0.5/24\n",
    "ha/rules.cfg": `resource-affinity: together\n${both}\taffinity positive\n\n` +
      `ordering: order\n${both}\tstrict 1\n`,
  });
  desk.run(3000);
  const writer = desk.nodes.find(({ running }) => running.size === 2);
  const other = desk.nodes.find((node) => node !== writer);
  assert.ok(writer && other);
  writer.take();
  return { desk, writer, other };
}

function beginMove(): ReturnType<typeof serving> & { tag: number } {
  const { desk, writer, other } = serving();
  desk.write(COMMANDS_FILE, `migrate ${DATABASE} ${other.name} cold\n`);
  desk.run(3000);
  const [asked, ...more] = writer.take().filter((effect) => effect.kind === "prepare-stop");
  assert.ok(asked?.id === DATABASE && more.length === 0);
  assert.deepEqual(writer.running, new Set([DATABASE, ADDRESS]));
  return { desk, writer, other, tag: asked.tag };
}

Deno.test("a database and its address serve until the stop is prepared", () => {
  const { desk, writer, other, tag } = beginMove();
  desk.feed(writer, { kind: "done", tag, failure: null });
  assert.equal(writer.running.size, 0);
  desk.run(1000);
  assert.deepEqual(other.running, new Set([DATABASE, ADDRESS]));
});

Deno.test("a reboot prepares the stop of a protected database too, but not for long", () => {
  const { desk, writer, other } = serving();
  desk.write(
    PROTECTED_FILE,
    JSON.stringify([{ service: { resource: DATABASE }, source: writer.name }]),
  );
  desk.run(1000);
  const request = { request: "ha.shutdown", tag: "test", how: "reboot" } as const;
  desk.feed(writer, { kind: "request", request });
  desk.run(9000);
  assert.equal(writer.take().filter(({ kind }) => kind === "prepare-stop").length, 1);
  assert.deepEqual([writer.running.size, other.running.size], [2, 0]);
  desk.run(2000);
  assert.deepEqual(desk.nodes.map(({ running }) => running.size).sort(), [0, 0, 2]);
  assert.equal(writer.running.size, 0);
});

Deno.test("a database that fails while its stop is being prepared moves at once", () => {
  const { desk, writer, other } = beginMove();
  desk.feed(writer, { kind: "lost", id: DATABASE, why: "it crashed" });
  desk.run(1000);
  assert.deepEqual(other.running, new Set([DATABASE, ADDRESS]));
});

Deno.test("a database that has crashed is restarted without a pause", () => {
  const { desk, writer } = serving();
  desk.feed(writer, { kind: "lost", id: DATABASE, why: "it crashed" });
  const starts = writer.take().flatMap((effect) => effect.kind === "start" ? [effect.spec.id] : []);
  assert.deepEqual(starts, [DATABASE, ADDRESS]);
});
