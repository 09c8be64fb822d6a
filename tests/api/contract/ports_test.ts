/** What `/v1/check` concludes from the members' trials. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { HostCheck } from "../../../mod/api/diagnosis/host_check.ts";
import {
  databasePath,
  newDatabase,
  printDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { answerOf } from "../../../mod/api/operations/attempt.ts";
import type { Finding } from "../../../mod/explain/finding.ts";
import type { NodeStatus } from "../../../mod/node/view.ts";
import { checkAbilities } from "../../../mod/operations/abilities/check.ts";
import { newDisk } from "../../../mod/operations/disks/new_disk.ts";
import { writeDisk } from "../../../mod/operations/disks/stored.ts";
import { Draft } from "../../../mod/operations/draft.ts";
import { FakeNode } from "../fakes/fake_node.ts";

const NODES = ["nodeA", "nodeB"];

interface Scene {
  readonly blocked?: string;
  readonly peer?: Partial<NodeStatus>;
  readonly silent?: string;
  readonly lacksModule?: boolean;
}

/** nodeA has ufw, and nodeB firewalld. */
function stage({ blocked, peer, silent, lacksModule }: Scene): FakeNode {
  const node = new FakeNode();
  const described = node.describe();
  const nodes = NODES.map((name, at) => ({
    ...Object(described.nodes[0]),
    name,
    peer: `192.0.2.${at + 1}:5406`,
    links: [`192.0.2.${at + 1}:5405`],
  }));
  node.describe = () => ({ ...described, nodes });
  const witness = { ...node.storage.witness(), place: "witness:192.0.2.3:5407/00" };
  node.storage.witness = () => witness;
  node.document = {
    ...node.document,
    nodes: node.document.nodes.map((each) =>
      each.self ? each : { ...each, version: "0.3.0", ...peer }
    ),
  };
  node.callMember = (name, call) => {
    if (call.kind !== "try-host" || name === silent) return Promise.reject(new Error("Silent"));
    const states = call.trial.targets.map(({ host, port }) =>
      `${host}:${port}` === blocked ? "blocked" : "open"
    );
    const firewall = { kind: name === "nodeA" ? "ufw" : "firewalld", chains: [] };
    const findings = lacksModule && call.trial.module
      ? [{ key: "module", what: "no drbd", remedy: "install it" }]
      : [];
    return Promise.resolve({
      outcome: "done",
      text: JSON.stringify({ findings, states, firewall }),
    });
  };
  return node;
}

function format(findings: readonly Finding[]): string {
  return findings.map(({ level, what, fix }) => `${level}: ${what}; ${fix}`).join("\n");
}

Deno.test("check names the cluster's closed port, its host and that host's firewall", async () => {
  const unheard = { state: "down", links: "0/1" };
  const hostCheck = new HostCheck(["echo", '{"findings": []}'], new AbortController().signal);
  for (
    const [scene, expected] of [
      [{}, /^ok: .*\(3\); $/],
      [{ peer: { version: "0.2.0" }, silent: "nodeB" }, /^ok: .*\(2\); $/],
      [{ blocked: "192.0.2.2:5406" }, /^fail: .*TCP port 5406 .* on nodeB, run firewall-cmd .*$/],
      [{ blocked: "192.0.2.3:5407" }, /^fail: .* on the witness, .*if that is ufw, .*port 5407$/],
      [{ silent: "nodeB" }, /^warn: .* on nodeA, run ufw .*tcp to any port 5406$/],
      [{ peer: unheard }, /^warn: nodeB answers .*UDP port 5405; on nodeA, run ufw .*$/],
      [{ peer: { ...unheard, one_way: true } }, /^warn: .*UDP port 5405; on nodeB, .*$/],
      [
        { peer: unheard, blocked: "192.0.2.2:5406" },
        /^warn: .* is off .*5405 and TCP port 5406.*$/,
      ],
    ] as const
  ) {
    const response = await createApp(stage(scene), { hostCheck }).request("/v1/check");
    assert.match(format((await response.json()).findings), expected);
  }
});

Deno.test("check tries the ports of disks and databases, on their own links", async () => {
  const files = new Draft({ entry: () => null, read: () => null, list: () => [] });
  writeDisk(
    files,
    "shop",
    newDisk({ nodes: NODES, size: "1G" }, { members: NODES, others: [], now: 1 }),
  );
  const addresses = { nodeA: "198.51.100.1", nodeB: "198.51.100.2" };
  files.write(databasePath("shop"), printDatabase({ ...newDatabase(NODES, 1), addresses }));
  files.write(
    "ha/resources.cfg",
    encodeText("ocf: shop\n\tagent heartbeat:pgsqlms\n\tparams pgport=5433\n"),
  );
  const shop = [Object({ name: "shop", nodes: NODES })];
  for (
    const [blocked, expected] of [
      ["192.0.2.1:5420", /\(disk shop\).* from 192.0.2.2 to any port 5420$/],
      ["198.51.100.1:5433", /\(database shop\).* from 198.51.100.2 to any port 5433$/],
    ] as const
  ) {
    const node = stage({ blocked });
    const status = { ...node.document, disks: shop, databases: shop };
    assert.match(format(await answerOf(node, checkAbilities({ files, status }))), expected);
  }
});

Deno.test("a missing module counts only against a node that has a disk", async () => {
  const files = new Draft({ entry: () => null, read: () => null, list: () => [] });
  for (
    const [disks, expected] of [
      [[], /^ok: only if you add a replicated disk: no drbd; install it; \nok: /],
      [[Object({ name: "shop", nodes: NODES })], /^fail: .*no drbd; install it\nok: /],
    ] as const
  ) {
    const node = stage({ lacksModule: true });
    const status = { ...node.document, resources: [], disks };
    assert.match(format(await answerOf(node, checkAbilities({ files, status }))), expected);
  }
});
