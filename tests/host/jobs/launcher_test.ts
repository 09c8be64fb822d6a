/** A run under this machine's own systemd, which may be older than the twin's. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { InspectedHost } from "../../daemon/protect/inspected_host.ts";
import { isSkipped } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";

const NAME =
  "a run has its limits and its result, whatever cron's PAM stack is and despite a reload";
const INSTALL =
  `mkdir -p /etc/cron.d; echo 'daemon hard nofile 777' > /etc/security/limits.d/job.conf
printf '%s\\n' 'auth required pam_permit.so' 'account required pam_permit.so' \\
  'session required pam_limits.so' '@include more' > /etc/pam.d/cron
echo '@yearly daemon until [ -e /run/go ]; do sleep 0.1; done; id -un; ulimit -Hn; umask' > /etc/cron.d/shop`;
/** Starts one run, without the keeper's cleanup record. */
const LAUNCH = `import { Launcher } from "/given/mod/daemon/jobs/launcher.ts";
import { readJob, runTool } from "/given/mod/host/linux/jobs/definition.ts";
const source = "/etc/cron.d/shop";
const [definition] = (await readJob(source)).entries;
const processes = {
  places: {},
  hold: (_, done) => done(null),
  note: () => "",
  operate: ({ command }, done) => runTool(...command).then(() => done({ status: 0 })),
};
const claim = { key: Deno.args[0], run: { startedAt: 0 } };
await new Launcher(processes, "/run").start({ source, claim, definition, resources: [], isActive: () => true });
Deno.exit();`;
const UMASK = "session optional pam_umask.so umask=0027";
/** The umask shows whether cron's stack was used. */
const STACKS = { "0027": UMASK, "0022": `${UMASK}\n-session optional pam_systemd.so` };

Deno.test({ name: NAME, ignore: isSkipped(NAME, await systemdHostMissing()) }, async () => {
  await using host = await InspectedHost.make();
  await host.sh(`${INSTALL}; printf %s "$1" > /root/launch.js`, LAUNCH);

  for (const [umask, stack] of Object.entries(STACKS)) {
    await host.sh(
      `rm -rf /run/go /run/jobs; echo "$1" > /etc/pam.d/more
      /given/deno run -A --no-check /root/launch.js "$2"; systemctl daemon-reload; touch /run/go`,
      stack,
      umask,
    );
    await until(
      "the run ends",
      120,
      async () => !(await host.sh("ls /run/systemd/transient")).includes("pentad-job"),
    );
    assert.equal(await host.sh("cat /run/jobs/*.result | xargs"), `0 daemon 777 ${umask}`);
  }
});
