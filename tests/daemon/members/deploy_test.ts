/** Two machines that have only the single executable become a pair: install, deploy, join. */
import assert from "node:assert/strict";
import { SshHosts } from "../../support/ssh_hosts.ts";
import { executable } from "../../support/pentad_command.ts";
import { build } from "../built.ts";
import { copyHostsMissing } from "../copies/copy_hosts.ts";
import { Machines, PENTAD } from "../machines.ts";

const MOUNT_BTRFS = 'truncate -s 200M "$0"; mkfs.btrfs -q "$0"; mount -o loop "$0" /mnt';

const missing = await copyHostsMissing();
if (missing !== null) console.log(`skipped  deploys over SSH: ${missing}`);

Deno.test(
  "bare machines form a cluster with install and init, with deploy, and with install and join",
  { ignore: missing !== null },
  async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-deploy-test-" });
    const hosts = await SshHosts.make(3, { own: true });
    const machines = new Machines(hosts, folder);
    try {
      const file = executable() ?? await build(`${folder}/pentad`);

      // The first machine: install, then init.
      const first = await machines.run(
        ...[0, file, "install", "--name", "nodeA", "--address", hosts.address(0)] as const,
      );
      assert.equal(first.code, 0, first.err);
      await machines.daemon(0);
      const made = await machines.run(0, PENTAD, "init", "prod", "--profile", "fast");
      assert.equal(made.code, 0, made.err);

      await hosts.letIn(0, 1);
      // deploy installs the packages that this machine lacks, and must not look for a mirror here.
      await machines.must(1, "mount", "-t", "tmpfs", "none", "/etc/apt");
      const fingerprint = ["--fingerprint", await hosts.fingerprint(1)];
      const named = ["--name", "nodeB", "--address", hosts.address(1)];
      const deploy = (...more: readonly string[]) =>
        machines.run(0, PENTAD, "deploy", hosts.address(1), ...fingerprint, ...named, ...more);
      const plan = await deploy("--dry-run");
      assert.equal(plan.code, 10, plan.err);
      assert.match(plan.err, /install: would copy this program to "/);
      assert.equal((await machines.run(1, "test", "-e", PENTAD)).code, 1, "nothing was changed");

      // No init system runs here: the test itself must start the daemon.
      const halfway = await deploy();
      assert.equal(halfway.code, 1);
      assert.match(halfway.err, /systemd is not running there.*retry/);
      assert.ok(halfway.err.includes(`code   ${"join.deploy"}`));
      const installed = await machines.run(1, PENTAD, "version");
      assert.match(installed.out, /^pentad /);
      const left = await machines.run(1, "ls", "/var/tmp");
      assert.doesNotMatch(left.out, /pentad-deploy/);
      const second = await machines.daemon(1);
      for (const note of [/"nodeB" is a member of "prod"/, /"nodeB" is already a member/]) {
        const joined = await deploy();
        assert.equal(joined.code, 0, joined.err);
        assert.match(joined.err, note);
        assert.match(joined.err, /voter: "nodeB" is now a voter/);
        assert.match(joined.err, /trust: root on each of the two hosts can log in to the other/);
      }

      // Now the new machine joins on its own. At first it has its own cluster, so it is refused.
      const third = await machines.run(
        ...[2, file, "install", "--name", "nodeC", "--address", hosts.address(2)] as const,
      );
      assert.equal(third.code, 0, third.err);
      const daemon = await machines.daemon(2);
      await machines.run(2, PENTAD, "init", "other", "--profile", "fast");
      await hosts.letIn(2, 0);
      const far = [hosts.address(0), "--fingerprint", await hosts.fingerprint(0)];
      const other = await machines.run(2, PENTAD, "deploy", ...far);
      assert.equal(other.code, 1);
      assert.ok(other.err.includes(`code   ${"join.already-member"}`), other.err);
      await machines.wipe(2, daemon);

      // Two commands on a bare machine make it a member over SSH.
      assert.equal((await machines.run(2, file, "install")).code, 0);
      await machines.daemon(2);
      const joined = await machines.run(2, PENTAD, "join", ...far, "--remote-pentad", PENTAD);
      assert.equal(joined.code, 0, joined.err);
      for (const at of [0, 1, 2]) {
        await machines.until(at, "all are there", ({ nodes }) =>
          nodes.length === 3 &&
          nodes.every(({ state, role }) => state === "online" && role === "voter"));
      }
      const looked = await machines.run(2, PENTAD, "check", "--json");
      const { findings } = JSON.parse(looked.out) as {
        findings: { check: string; level: string }[];
      };
      const levels = findings.filter(({ check }) => ["modes", "known", "settings"].includes(check));
      assert.deepEqual(levels.map(({ level }) => level), ["ok", "ok", "ok"], looked.out);

      const mountBtrfs = (at: number) =>
        machines.must(at, "sh", "-ec", MOUNT_BTRFS, `${folder}/${crypto.randomUUID()}.img`);
      for (const at of [0, 1]) await mountBtrfs(at);
      await machines.must(0, "sh", "-ec", "btrfs subvolume create /mnt/logs; date >/mnt/logs/day");
      const copied = ["--every", "1h", "--from", "/mnt/logs", "--on", "nodeA,nodeB"];
      await machines.must(0, PENTAD, "disk", "add", "logs", ...copied);

      // The second machine dies, and a new one replaces it under the same name.
      await machines.wipe(1, second);
      await machines.daemon(1);
      await machines.until(0, "it is missed", ({ nodes }) => nodes[1]?.state === "down");
      const taken = await deploy();
      assert.equal(taken.code, 1);
      assert.match(taken.err, /there is already a member named "nodeB"; .* use --replace/);
      const stray = await deploy("--replace", "--place", "data=vg1");
      assert.match(stray.err, /"nodeB" has no copy of a disk "data"/);
      await machines.must(1, "umount", "-l", "/mnt");
      const unfit = await deploy("--replace");
      assert.ok(unfit.err.includes(`code   ${"join.unfit-host"}`), unfit.err);
      assert.match(unfit.err, /for the disk logs, \/mnt is not on a btrfs file system/);
      await mountBtrfs(1);
      const replaced = await deploy("--replace");
      assert.equal(replaced.code, 0, replaced.err);
      assert.match(replaced.err, /replace: the old "nodeB" is confirmed dead and removed/);
      assert.match(replaced.err, /copies: "nodeB" has the disk logs/);
      const again = await deploy("--replace");
      assert.equal(again.code, 0, again.err);
      assert.match(again.err, /replace: the host has already joined as "nodeB"/);
      await machines.until(
        0,
        "it is back",
        ({ nodes }) => nodes.length === 3 && nodes.every(({ state }) => state === "online"),
      );
    } finally {
      await machines.end();
      await hosts.close();
      Deno.removeSync(folder, { recursive: true });
    }
  },
);
