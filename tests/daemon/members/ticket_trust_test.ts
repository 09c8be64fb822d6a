/** Nodes that joined with tickets exchange SSH keys later, for example to be upgraded together. */
import assert from "node:assert/strict";
import { sshHostsMissing } from "../../support/ssh_hosts.ts";
import { lines, logsIn, remote, withHosts } from "./ssh_world.ts";

const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  SSH after a join with a ticket: ${missing}`);

Deno.test(
  "an upgrade of all nodes lists the nodes that joined with a ticket, and how to grant it access",
  { ignore: missing !== null },
  async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-trust-test-" });
    try {
      await withHosts(["nodeA", "nodeB"], async ({ hosts, cluster, pentad }) => {
        const [nodeA, nodeB] = [cluster.node(0), cluster.node(1)];
        const early = await pentad(1, ["join", "trust", "--members"]);
        assert.match(early.stderr, /code {3}join\.not-a-member/);
        await nodeB.run("join", "--ticket", await nodeA.run("join", "ticket", "new"));
        await nodeB.until(
          "both vote",
          ({ nodes, config }) =>
            config.writable && nodes.length === 2 && nodes.every(({ role }) => role === "voter"),
        );
        await nodeA.run("ha", "disarm");

        // A file that claims to be the version that is already running here.
        const file = `${folder}/pentad`;
        const { stdout } = await pentad(0, ["version", "--json"]);
        const script = `#!/bin/sh\ncat <<'END'\n${stdout.trim()}\nEND\n`;
        Deno.writeTextFileSync(file, script, { mode: 0o755 });
        const far = ["--remote-pentad", remote(hosts, nodeB)];
        const upgrade = () =>
          pentad(0, ["upgrade", file, "--all", "--root", `${folder}/root`, ...far]);
        const { code, stderr } = await upgrade();
        assert.equal(code, 7, stderr);
        assert.match(
          stderr,
          /no SSH keys for nodeA, nodeB: joining with a ticket does not exchange keys/,
        );
        assert.match(stderr, /on each of these nodes, run pentad join trust --members;/);
        assert.ok(stderr.includes(`code   ${"install.no-login"}`), stderr);
        assert.deepEqual(await lines(nodeA, "priv/authorized_keys"), []);

        for (const at of [1, 0]) {
          const trusted = await pentad(at, ["join", "trust", "--members"]);
          assert.equal(trusted.code, 0, trusted.stderr);
        }
        for (const [from, to] of [[0, 1], [1, 0]] as const) {
          assert.equal(await logsIn(hosts, from, to), "in");
        }
        assert.match((await upgrade()).stderr, /nodeB: already has pentad \S+/);
      });
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
);
