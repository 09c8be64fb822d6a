/**
 * The kernel's software watchdog, on a real kernel: loaded, stopped, kept running if it cannot be
 * stopped, and held open when its daemon dies.
 */
import assert from "node:assert/strict";
import { Lab } from "../../scripts/lab/lab.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { LabNode } from "./lab_node.ts";

const PROGRAM = new URL("./programs/watchdog_main.ts", import.meta.url).pathname;
const WORKER =
  new URL("../../mod/host/linux/watchdog/watchdog_worker.ts", import.meta.url).pathname;

/** A starting node loads its keeper: half a minute on a slow machine. */
const BEGIN_SECONDS = 120;

/** What the kernel logs when a close restarts the countdown, and when the countdown ends. */
const [CLOSED, RESET] = ["watchdog did not stop", "Initiating system reboot"];

const CONSOLE_CHARS = 3000;

const missing = labMissing();
if (missing !== null) console.log(`skipped  lab tests: ${missing}`);

Deno.test({
  name: "a kernel without a watchdog gets softdog, which an orderly stop disarms",
  ignore: missing !== null,
  ...{ sanitizeOps: false, sanitizeResources: false },
  fn: async () => {
    const lab = await Lab.make({ hosts: 1, memory: "512M" });
    const node = new LabNode(lab, 1);
    try {
      await bare(lab, node);
      await node.start();
      await node.until("the daemon answers", () => true, BEGIN_SECONDS);
      await node.ask("POST", "/v1/init", { name: "lab", profile: "standard" }, BEGIN_SECONDS);
      await armed(node);

      await node.host.must("pkill -TERM -f '[d]aemon --settings'");
      await node.host.must("while pgrep -f '[d]aemon --settings'; do sleep 0.2; done");
      // The kernel unloads the module only if its countdown is stopped.
      await node.host.must("rmmod softdog");
    } catch (error) {
      console.log(node.log());
      throw error;
    } finally {
      node.hangUp();
      await lab.close();
    }
  },
});

Deno.test({
  name: "a watchdog that cannot be stopped does not reset an idle host, and no death restarts it",
  ignore: missing !== null,
  ...{ sanitizeOps: false, sanitizeResources: false },
  fn: async () => {
    const lab = await Lab.make({ hosts: 1, memory: "512M" });
    try {
      const host = lab.host(1);
      const program = (await lab.program(PROGRAM, [WORKER])).join(" ");
      const both = `${program} crash; ${program}`;
      await host.must(`setsid sh -c '${both}' < /dev/null > /lab/watchdog.log 2>&1 &`);
      await until("the host is reset", 2 * BEGIN_SECONDS, () => host.pid() === null);
      const armed = "armed Software Watchdog";
      const steps = [
        ["dies"],
        ["begins", CLOSED, "probed Software Watchdog"],
        [armed, "disarms"],
        [armed, "disarms"],
        [armed, "prolongs", CLOSED],
        [armed, "dies", RESET],
      ];
      const shown = host.console().match(new RegExp(`(?<=step: )[\\w ]+|${CLOSED}|${RESET}`, "g"));
      assert.deepEqual(shown, steps.flat(), host.console().slice(-CONSOLE_CHARS));
    } finally {
      await lab.close();
    }
  },
});

/** Removes the lab's watchdog before the daemon starts; the module can still be loaded. */
async function bare(lab: Lab, { name, host }: LabNode): Promise<void> {
  const address = `10.77.1.${name.slice(1)}`;
  const settings = {
    ...{ name, state: "/disk/pentad", mount: "off", backup: { when: "off" } },
    ...{ links: [`${address}:5405`], peer: `${address}:5406` },
  };
  await Deno.writeTextFile(`${lab.share}/${name}.json`, JSON.stringify(settings));
  const command = (await lab.pentad()).join(" ");
  const boot = [
    "#!/bin/bash",
    `exec >> /lab/${name}.log 2>&1`,
    "rmmod softdog; rm -f /dev/watchdog*",
    `exec ${command} daemon --settings /lab/${name}.json`,
  ];
  await Deno.writeTextFile(`${lab.share}/${name}.boot`, `${boot.join("\n")}\n`);
  await host.must(`cp /lab/${name}.boot /disk/boot.sh && chmod +x /disk/boot.sh && sync`);
}

async function armed(node: LabNode): Promise<void> {
  const status = await node.until("it is armed", ({ armed }) => armed, BEGIN_SECONDS);
  assert.equal(status.watchdog, "Software Watchdog");
}
