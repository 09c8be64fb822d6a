/** How findings reach the other nodes, and what those conclude from them and from the records. */
import assert from "node:assert/strict";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { newDatabase, printDatabase } from "../../../mod/base/cluster/replicated_database.ts";
import { printDisk, type ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { resourceId } from "../../../mod/base/id.ts";
import type { Finding } from "../../../mod/ha/readiness/inspection.ts";
import { decodeReadiness, encodeReadiness } from "../../../mod/ha/readiness/wire.ts";
import { findingsOf, NOTES_MAX, notesOf } from "../../../mod/ha/readiness/wire.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";
import { Desk, type DeskNode } from "../desk.ts";

const WEB = resourceId("exec:web");

function lacking(what: string): Finding {
  return { obstacles: [{ cause: "program-missing", what, remedy: "install it" }], doubt: null };
}

function formed(): Desk {
  const desk = new Desk(3);
  desk.run(2000);
  desk.define();
  desk.run(2000);
  return desk;
}

/** Answers the node's latest request to inspect its host. */
function report(desk: Desk, node: DeskNode, finding?: Finding): void {
  const asked = node.effects.findLast((effect) => effect.kind === "inspect");
  assert.ok(asked);
  const findings = finding === undefined ? [] : [[WEB, finding] as const];
  desk.feed(node, { kind: "inspected", version: asked.version, findings });
}

/** What nodeA knows about another node: a state, or the cause of the first obstacle. */
function seen(desk: Desk, at: number, id: string = WEB): string | undefined {
  const readiness = desk.node(0).core.view().readiness(resourceId(id), desk.node(at).id);
  return readiness.state === "not-ready" ? readiness.obstacles[0]?.cause : readiness.state;
}

function framesOf(node: DeskNode): number {
  return node.take().filter((each) => each.kind === "frame" && decodeReadiness(each.bytes)).length;
}

Deno.test("a node is ready only once it has said so, and then sends nothing more", () => {
  const desk = formed();
  assert.equal(seen(desk, 1), "unknown");
  report(desk, desk.node(1));
  assert.deepEqual([seen(desk, 1), seen(desk, 2)], ["ready", "unknown"]);
  assert.equal(framesOf(desk.node(1)), 2);
  desk.run(40_000);
  assert.equal(framesOf(desk.node(1)), 0);
});

Deno.test("a report that was lost is repeated", () => {
  const desk = formed();
  report(desk, desk.node(1));
  desk.node(0).joined = false;
  report(desk, desk.node(1), lacking("web is missing"));
  desk.node(0).joined = true;
  assert.equal(seen(desk, 1), "ready");
  desk.run(1000);
  assert.equal(seen(desk, 1), "program-missing");
});

Deno.test("a report covers neither a changed resource nor a new incarnation", () => {
  const desk = formed();
  report(desk, desk.node(1));
  desk.write("ha/resources.cfg", "exec: web\n\tcommand /bin/web\n\nexec: new\n\tcommand run\n");
  desk.run(1000);
  assert.deepEqual([seen(desk, 1), seen(desk, 1, "exec:new")], ["ready", "unknown"]);
  desk.write("ha/resources.cfg", "exec: web\n\tcommand /bin/other\n");
  desk.run(1000);
  assert.equal(seen(desk, 1), "unknown");
  report(desk, desk.node(1));
  assert.equal(seen(desk, 1), "ready");
  desk.reload(1);
  desk.run(2000);
  assert.equal(seen(desk, 1), "unknown");
});

Deno.test("a restarted node is told again what the others found", () => {
  const desk = formed();
  report(desk, desk.node(1), lacking("web is missing"));
  desk.reload(0);
  desk.run(2000);
  assert.equal(seen(desk, 1), "program-missing");
});

Deno.test("a frame holds any number of findings of any length, and none becomes ready", () => {
  const findings = new Map(Array.from({ length: 10_000 }, (_, at) => {
    const finding = at % 2 === 0
      ? lacking(`${at} ${"語".repeat(999)}`)
      : { obstacles: [], doubt: `${at}` };
    return [resourceId(`exec:web${at}`), finding] as const;
  }));
  const notes = notesOf(findings);
  const report = { serial: 1, definitions: 1, hasSharedDisks: false, notes };
  const bytes = encodeReadiness({ boot: "0".repeat(16), report, acknowledges: null });
  const read = findingsOf(decodeReadiness(bytes)?.report?.notes ?? []);
  assert.deepEqual([notes.length, read.size], [NOTES_MAX + 2, findings.size]);
  assert.equal(read.get(resourceId("exec:web9998"))?.obstacles.length, 1);
  assert.equal(decodeReadiness(bytes.subarray(0, bytes.length - 1)), null);
});

Deno.test("a disk, and a machine on it, need a copy that is current and usable", () => {
  const desk = formed();
  desk.write("nodes/nodeA/qemu-server/100.conf", "scsi0: disk:data\n");
  desk.write("ha/resources.cfg", "disk: data\n\tstate stopped\n\nvm: 100\n\tstate stopped\n");
  const poolObstacle = "the package dmsetup is not installed";
  const identities = { nodeB: { uuid: "0123456789abcdef", path: null, poolObstacle } };
  const cases: readonly (readonly [Partial<ReplicatedDisk>, string])[] = [
    [{}, "unknown"],
    [{ current: ["nodeA"] }, "copy-old"],
    [{ current: ["nodeA"], rejected: ["nodeB"] }, "copy-refused"],
    [{ faults: { nodeB: "the module drbd is missing" } }, "copy-fault"],
    [{ faults: { nodeB: "its copy cannot grow: no room" } }, "unknown"],
    [{ hasPool: true, identities }, "thin-pool"],
    [{ identities }, "unknown"],
  ];
  for (const [parts, expected] of cases) {
    desk.write("ha/disks/data", decodeText(printDisk(replicatedDisk(["nodeA", "nodeB"], parts))));
    desk.run(400);
    for (const id of ["disk:data", "vm:100"]) {
      assert.deepEqual([seen(desk, 1, id), seen(desk, 2, id)], [expected, "no-copy"]);
    }
  }
});

Deno.test("a database needs an instance that has caught up", () => {
  const desk = formed();
  desk.write("ha/resources.cfg", "ocf: shop\n\tagent heartbeat:redis\n\tstate stopped\n");
  const database = newDatabase(["nodeA", "nodeB"], 0);
  const current = { nodeA: "durable", nodeB: "durable" };
  const cases = [
    [{}, "copy-old"],
    [{ current }, "unknown"],
    [{ rejected: ["nodeB"] }, "copy-refused"],
    [{ current, checks: { nodeA: "", nodeB: "no redis-server" } }, "copy-fault"],
  ] as const;
  for (const [parts, expected] of cases) {
    desk.write("ha/databases/shop", decodeText(printDatabase({ ...database, ...parts })));
    desk.run(400);
    assert.deepEqual([seen(desk, 1, "ocf:shop"), seen(desk, 2, "ocf:shop")], [expected, "no-copy"]);
  }
});

Deno.test("a resource waits rather than start on a node that an update has barred", () => {
  const desk = new Desk(3);
  const isStarted = () =>
    desk.nodes.some(({ effects }) => effects.some(({ kind }) => kind === "start"));
  const barred = ["nodeA", "nodeB", "nodeC"];
  desk.run(2000);
  desk.write(
    "ha/updates/exec-web",
    JSON.stringify({ node: "nodeD", resources: [WEB], barred, applied: [] }),
  );
  desk.define();
  desk.run(10_000);
  assert.deepEqual([seen(desk, 1), isStarted()], ["old-version", false]);

  desk.write("ha/updates/exec-web", null);
  desk.run(2000);
  assert.ok(isStarted());
});
