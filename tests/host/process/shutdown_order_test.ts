/** Stopping a unit while the real systemd shuts its host down. */
import assert from "node:assert/strict";
import { shellWord } from "../../../mod/base/text/shell_word.ts";
import { SYSTEMCTL } from "../../../mod/ha/agents/systemd/unit.ts";
import { isSkipped } from "../../support/skip.ts";
import { SystemdHost, systemdHostMissing } from "../../support/systemd_host.ts";

const SERVICE = "[Service]\nExecStart=/bin/sleep 600\n";

Deno.test({
  name: "a unit that systemd would stop only after the daemon does not block a reboot",
  ignore: isSkipped("the order at a shutdown", await systemdHostMissing()),
  async fn() {
    const given = Deno.makeTempDirSync();
    const steps = (["stop", "end"] as const).map((how) =>
      `${SYSTEMCTL[how](`${how}.service`).map(shellWord).join(" ")}\n` +
      `echo ${how} $? $(systemctl show -p MainPID ${how}.service) >> /given/result\n`
    );
    const files = {
      "stop.service": SERVICE,
      "end.service": SERVICE,
      "daemon.service": `[Unit]\nAfter=stop.service end.service\n${SERVICE}` +
        "ExecStop=/bin/sh /given/steps\nTimeoutStopSec=60\n",
      "steps": steps.join(""),
      "result": "",
    };
    for (const [name, text] of Object.entries(files)) {
      Deno.writeTextFileSync(`${given}/${name}`, text);
    }
    const host = await SystemdHost.make({ given });
    try {
      await host.must("sh", "-c", "cp /given/*.service /etc/systemd/system");
      await host.must("systemctl", "start", "stop", "end", "daemon");
      await host.shutDown("reboot");
      assert.equal(Deno.readTextFileSync(`${given}/result`), "stop 0 MainPID=0\nend 0 MainPID=0\n");
    } finally {
      await host.close();
      Deno.removeSync(given, { recursive: true });
    }
  },
});
