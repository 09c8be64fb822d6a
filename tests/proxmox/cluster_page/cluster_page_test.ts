import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { Member } from "../../../mod/base/cluster/cluster.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { corosyncNodes } from "../../../mod/proxmox/adoption/corosync_conf.ts";
import type { HostFacts } from "../../../mod/proxmox/adoption/host.ts";
import { returnedTree } from "../../../mod/proxmox/adoption/returned_tree.ts";
import { textIn } from "../../../mod/proxmox/adoption/tree.ts";
import { isChangingCluster } from "../../../mod/proxmox/cluster_page/change_lock.ts";
import {
  extractOriginal,
  renderMemberList,
} from "../../../mod/proxmox/cluster_page/member_list.ts";
import { PVE_8 } from "../../../mod/proxmox/ha_files/dialect.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { testSeed } from "../../support/seed.ts";
import { isSkipped } from "../../support/skip.ts";
import { PAIR } from "../adoption/corosync_pair.ts";
import { treeOf } from "../adoption/model.ts";

function makeMember(id: number, name: string, ...hosts: string[]): Member {
  const links = hosts.map((host) => `${host}:5415`);
  return { id: nodeId(id), name, role: "voter", votes: 1, links, peer: `${hosts[0]}:5406` };
}

const A = makeMember(1, "a", "10.0.0.1", "10.1.0.1");
const B = makeMember(4, "b", "b.example.org", "10.1.0.2");
const C: Member = { ...makeMember(5, "c", "[fd00::3]"), role: "learner" };

Deno.test("corosync.conf shows each member's ID, votes and links, and stays if it already does", () => {
  assert.equal(renderMemberList(PAIR, { name: "prod", members: [B, A] }), PAIR);
  const rows = corosyncNodes(renderMemberList("", { name: "lab", members: [A, C] }))
    .map(({ name, id, votes, rings }) => [name, id, votes, ...rings.values()].join(" "));
  assert.deepEqual(rows, ["a 1 1 10.0.0.1 10.1.0.1", "c 5 0 fd00::3"]);
});

Deno.test("after any changes of members, the file lists them, and still contains the original", async () => {
  const damaged = PAIR.replace("nodelist", "nodes");
  const known = fc.constantFrom(
    "",
    PAIR,
    PAIR.replaceAll("\n", "\r\n"),
    `#> note\n${PAIR}`,
    damaged,
  );
  const changes = fc.array(fc.subarray([A, B, C], { minLength: 1 }));
  const property = fc.property(fc.oneof(known, fc.string()), changes, (original, history) => {
    let text = original;
    for (const members of history) {
      text = renderMemberList(text, { name: "prod", members });
      assert.deepEqual(corosyncNodes(text).map(({ id }) => id), members.map(({ id }) => id));
      assert.equal(renderMemberList(text, { name: "prod", members }), text);
      assert.equal(extractOriginal(text), original);
    }
  });
  await fc.assert(property, { seed: testSeed(), numRuns: 300 });
});

Deno.test("corosync gets its QDevice back, and a single host gets no corosync.conf", () => {
  const hosts = ["a", "b"].map((name, at): Partial<HostFacts> => (
    { name, dialect: PVE_8, cluster: null, addresses: [`10.0.0.${at + 1}`, `10.1.0.${at + 1}`] }
  )) as HostFacts[];
  const render = (text: string) =>
    treeOf({ "corosync.conf": renderMemberList(text, { name: "prod", members: [A] }) });
  assert.equal(textIn(returnedTree(render(PAIR), hosts).tree, "corosync.conf"), PAIR);
  assert.equal(returnedTree(render(""), hosts.slice(0, 1)).tree.has("corosync.conf"), false);
});

const LOCK = "a process that has pvecm's lock open is recognized";

Deno.test(LOCK, { ignore: isSkipped(LOCK, await namespacesMissing()) }, async () => {
  const script = "mount -t tmpfs run /run; mkdir /run/lock; exec cat 3> /run/lock/pvecm.lock >&3";
  const child = new Deno.Command("unshare", {
    args: ["--mount", "sh", "-ec", script],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  await new Response(child.stdout).text();
  const seen = [child.pid, Deno.pid].map(isChangingCluster);
  await child.stdin.close();
  await child.status;
  assert.deepEqual([...seen, isChangingCluster(child.pid)], [true, false, false]);
});
