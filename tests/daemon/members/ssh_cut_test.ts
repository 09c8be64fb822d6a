/** Interrupted joins over SSH: they are undone completely, or finished when the network is back. */
import assert from "node:assert/strict";
import { sshHostsMissing } from "../../support/ssh_hosts.ts";
import { lines, withHosts } from "./ssh_world.ts";

const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  cut joins over SSH: ${missing}`);
const skip = { ignore: missing !== null };

Deno.test(
  "a join interrupted after any step can be undone, which restores the machine's previous files",
  skip,
  async () => {
    await withHosts(["nodeA", "nodeB"], async ({ hosts, cluster, join }) => {
      const [nodeA, nodeB] = [cluster.node(0), cluster.node(1)];
      const takenBack = async (step: string, had: readonly (readonly [string, string])[]) => {
        await join([], new RegExp(`\\] ${step}: `));
        const undone = await join(["--undo"]);
        assert.equal(undone.code, 0, `after ${step}: ${undone.stderr}`);
        assert.equal((await nodeB.status())?.cluster, null, step);
        for (const [path, text] of had) {
          assert.equal(Deno.readTextFileSync(`${nodeB.mount}/${path}`), text, `after ${step}`);
        }
        const owners = (await lines(nodeA, "priv/authorized_keys")).map((line) =>
          line.split(" ").at(-1)
        );
        assert.deepEqual(owners.filter((owner) => owner !== "pentad:nodeA"), [], step);
        for (const name of ["authorized_keys2", "known_hosts2"]) {
          const link = `${hosts.home(1)}/.ssh/${name}`;
          assert.throws(() => Deno.lstatSync(link), Deno.errors.NotFound, `after ${step}`);
        }
        const status = await nodeA.until(
          "it is alone and writes",
          ({ config, nodes, quorate }) => quorate && config.writable && nodes.length === 1,
        );
        assert.equal(status.nodes[0]?.name, "nodeA");
        // None of its own files went into the tree.
        assert.equal((await nodeA.api("GET", "/v1/config/mine.cfg")).status, 404, step);
      };
      // The next step copies what the machine had into the tree, where it stays. It may have begun
      // before the join is killed, so there is nothing to copy yet.
      await takenBack("trust", []);
      const own = [["qemu-server/100.conf", "name: old\n"], ["mine.cfg", "x\n"]] as const;
      Deno.mkdirSync(`${nodeB.mount}/qemu-server`, { recursive: true });
      for (const [path, text] of own) Deno.writeTextFileSync(`${nodeB.mount}/${path}`, text);
      for (const step of ["login", "copy", "keys", "member", "voter"]) await takenBack(step, own);
      // The leftovers of the interrupted joins do not prevent a new join.
      const joined = await join();
      assert.equal(joined.code, 0, joined.stderr);
      const moved = await nodeA.api("GET", "/v1/config/nodes/nodeB/qemu-server/100.conf");
      assert.equal(await moved.text(), "name: old\n");
      assert.match(joined.stderr, /2 files are in the tree; the old directory is now "/);
    });
  },
);

Deno.test(
  "a network failure during a join is reported as such, and a retry completes the join",
  skip,
  async () => {
    await withHosts(["nodeA", "nodeB"], async ({ hosts, cluster, joinCut }) => {
      const [nodeA, nodeB] = [cluster.node(0), cluster.node(1)];
      const isolate = async () => {
        await hosts.isolate(1);
        await nodeB.until("it cannot write", ({ config }) => !config.writable);
      };
      for (
        const [step, code] of [["host-key", "join.no-way"], ["member", "node.timeout"]] as const
      ) {
        const cut = await joinCut(new RegExp(`\\] ${step}: `), isolate);
        assert.notEqual(cut.code, 0);
        assert.ok(cut.stderr.includes(`code   ${code}`), `after ${step}: ${cut.stderr}`);
        await hosts.heal();
        await nodeA.until("it writes", ({ config, quorate }) => quorate && config.writable);
      }
      const { code, stderr } = await joinCut(/ no such line /, () => Promise.resolve());
      assert.equal(code, 0, stderr);
      await nodeA.until(
        "both are online",
        ({ nodes }) => nodes.length === 2 && nodes.every(({ state }) => state === "online"),
      );
    });
  },
);

Deno.test(
  "a host whose heartbeats are blocked gets no vote, so the cluster keeps its quorum",
  skip,
  async () => {
    await withHosts(["nodeA", "nodeB"], async ({ hosts, cluster, join, pentad }) => {
      const nodeA = cluster.node(0);
      await hosts.mute(1);

      const blocked = await join(["--wait", "5"]);
      const status = await nodeA.status();
      assert.deepEqual([status?.quorate, status?.config.writable], [true, true]);
      assert.match(blocked.stderr, /do not hear each other's heartbeats.*pentad check/s);
      const listed = await pentad(0, ["config", "member", "list"]);
      assert.match(listed.stdout, /nodeB.*learner.*waiting for its heartbeats/);
      const promoted = await pentad(0, ["config", "member", "promote", "nodeB"]);
      assert.match(promoted.stderr, /do not hear each other's heartbeats.*config.learner-behind/s);

      await hosts.heal();
      const joined = await join();
      assert.equal(joined.code, 0, joined.stderr);
      assert.equal((await nodeA.status())?.votes.present, 2);
    });
  },
);
