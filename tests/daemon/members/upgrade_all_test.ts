/** All nodes of a cluster are upgraded by one command, which can be interrupted and run again. */
import assert from "node:assert/strict";
import { executable } from "../../support/pentad_command.ts";
import { pause } from "../../support/local_cluster.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";
import { build, nextVersion } from "../built.ts";
import { Machines, PENTAD } from "../machines.ts";

const NEXT = "99.0.0";
const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  upgrades over SSH: ${missing}`);

Deno.test(
  "one command upgrades all nodes, and waits for each",
  { ignore: missing !== null },
  async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-upgrade-test-" });
    const hosts = await SshHosts.make(2, { own: true });
    const machines = new Machines(hosts, folder);
    try {
      const file = executable() ?? await build(`${folder}/pentad`);
      const next = await nextVersion(folder, NEXT);
      const install = ["install", "--name", "nodeA", "--address", hosts.address(0)];
      await machines.must(0, file, ...install);
      // No init system runs here, so the test starts and restarts the daemons.
      const daemons = [await machines.daemon(0)];
      await machines.must(0, PENTAD, "init", "prod");
      const second = ["install", "--name", "nodeB", "--address", hosts.address(1)];
      await machines.must(1, file, ...second);
      daemons.push(await machines.daemon(1));
      // After a join over SSH, the root users of both nodes trust each other.
      await hosts.letIn(1, 0);
      const far = [hosts.address(0), "--fingerprint", await hosts.fingerprint(0)];
      await machines.must(1, PENTAD, "join", ...far, "--remote-pentad", PENTAD);

      const version = async (at: number) =>
        JSON.parse(await machines.must(at, PENTAD, "join", "describe", "--json")).version;
      let isOver = false;
      const upgrade = machines.run(0, PENTAD, "--wait", "60", "upgrade", next, "--all")
        .finally(() => isOver = true);
      const link = () => machines.run(1, "readlink", PENTAD);
      for (const before = (await link()).out; !isOver && (await link()).out === before;) {
        await pause(100);
      }
      daemons[1]?.kill("SIGKILL");
      await machines.daemon(1);
      const { code, err } = await upgrade;
      assert.equal(code, 0, err);
      assert.match(err, /nodeB: pentad 99\.0\.0 is in use/);
      assert.equal(await version(1), NEXT);
      const again = await machines.run(0, PENTAD, "--wait", "60", "upgrade", next, "--all");
      assert.match(again.err, /nodeB: already has pentad 99\.0\.0/, again.err);
    } finally {
      await machines.end();
      await hosts.close();
      Deno.removeSync(folder, { recursive: true });
    }
  },
);
