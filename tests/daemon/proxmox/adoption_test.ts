/** A Proxmox VE host is adopted and given back, with a real daemon under a real systemd. */
// deno-lint-ignore-file no-await-in-loop -- one thing happens after the other
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import {
  PMXCFS_DATABASE,
  readPmxcfsDatabase,
} from "../../../mod/proxmox/adoption/pmxcfs_database.ts";
import { textIn } from "../../../mod/proxmox/adoption/tree.ts";
import { executable } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";
import { SystemdHost } from "../../support/systemd_host.ts";
import { build } from "../built.ts";
import { putFile, pveUnitsMissing, unitLog } from "./pve_units.ts";
import { setUpSingleHost, sh, until } from "./single_host.ts";

const NAME = "a Proxmox VE host is adopted, and given back";
const PENTAD = "/given/pentad --wait 180";
const GUEST = "nodes/pve1/qemu-server/100.conf";

Deno.test(NAME, { ignore: isSkipped(NAME, await pveUnitsMissing()) }, async (t) => {
  await using cleanUp = new AsyncDisposableStack();
  const given = Deno.makeTempDirSync({ prefix: "pentad-adoption-" });
  cleanUp.defer(() => Deno.removeSync(given, { recursive: true }));
  const program = executable();
  if (program === null) await build(`${given}/pentad`);
  else Deno.copyFileSync(program, `${given}/pentad`);
  const host = cleanUp.adopt(await SystemdHost.make({ given }), (each) => each.close());
  await setUpSingleHost(host, {
    given,
    number: 1,
    files: { [GUEST]: "memory: 64\n", "priv/key": "secret" },
  });
  let pid = "";

  const steps: Readonly<Record<string, () => Promise<void>>> = {
    async "an adoption that is killed after pmxcfs has stopped is completed"() {
      // The kill comes some time after that step; any moment must do.
      await host.run(
        "sh",
        "-c",
        `${PENTAD} adopt /etc/pve --accept-risk replace-services > /root/log 2>&1 &
        until grep -qs "pmxcfs: done\\|^error" /root/log; do sleep 0.2; done; kill -9 $!; wait`,
      );
      assert.match(await sh(host, "cat /root/log"), /pmxcfs: done/);
      await sh(host, `${PENTAD} adopt /etc/pve`);
      await sh(host, "ssh-keygen -F 192.0.2.1 -f /etc/pve/priv/known_hosts");
      assert.equal(await sh(host, "findmnt -no FSTYPE /etc/pve"), "fuse.pentad");
      assert.equal(await sh(host, `cd /etc/pve; cat ${GUEST} priv/key`), "memory: 64\nsecret");
    },
    async "the way back needs consent for pentad's own resource"() {
      // This process stands in for a guest.
      await putFile(host, "/root/guest", "echo $$ > /run/guest.pid; exec sleep infinity");
      await sh(host, `${PENTAD} ha add exec:guest --command "/bin/sh /root/guest"`);
      await until(host, "test -s /run/guest.pid");
      pid = await sh(host, "cat /run/guest.pid");
      const { code, err } = await host.run("sh", "-c", `${PENTAD} adopt /etc/pve --revert`);
      assert.match(err, /exec:guest[^]*import\.leaves-behind/);
      assert.equal(code, EXIT.unsafe);
    },
    async "the way back has the last write of a daemon that has crashed"() {
      await putFile(
        host,
        "/etc/systemd/system/pentad.service.d/test.conf",
        "[Service]\nRestart=no",
      );
      await sh(
        host,
        `systemctl daemon-reload; ${PENTAD} ha disarm
        daemon=$(systemctl show --value -p MainPID pentad)
        echo last > /etc/pve/last; kill -9 $daemon
        until systemctl -q is-failed pentad; do sleep 0.2; done
        ${PENTAD} adopt /etc/pve --revert --accept-risk leave-behind
        cp ${PMXCFS_DATABASE} /given/after.db`,
      );
      const { tree } = readPmxcfsDatabase(`${given}/after.db`);
      const texts = ["last", GUEST, "priv/key"].map((path) => textIn(tree, path));
      assert.deepEqual(texts, ["last\n", "memory: 64\n", "secret"]);
      assert.equal(tree.has("corosync.conf"), false);
      const units = await host.run("systemctl", "is-active", "pve-cluster", "pve-ha-lrm", "pentad");
      assert.match(units.out, /^active\nactive\n(inactive|failed)$/);
      assert.deepEqual((await unitLog(host)).filter((line) => line.includes("RESET")), []);
      assert.equal(await sh(host, `kill -0 ${pid}; cat /run/guest.pid`), pid);
    },
  };
  for (const [what, step] of Object.entries(steps)) if (!await t.step(what, step)) break;
});
