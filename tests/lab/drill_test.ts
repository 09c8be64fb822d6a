/**
 * `pentad drill kill` on hosts with their own kernels: the node's kernel is reset, the other node
 * continues, and the next boot does not repeat the drill.
 */
import assert from "node:assert/strict";
import { type Drill, DRILL_FILE, parseDrill, printDrill } from "../../mod/base/cluster/drill.ts";
import { Lab } from "../../scripts/lab/lab.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { LabNode } from "./lab_node.ts";

/** A starting node loads its keeper: half a minute on a slow machine. */
const BEGIN_SECONDS = 120;
/**
 * The hosts have no systemd. These lines of their boot script make the daemon think that they do.
 */
const SYSTEMD = [
  "mkdir -p /run/systemd/system /run/bin",
  "printf '#!/bin/sh\\n' > /run/bin/systemctl && chmod +x /run/bin/systemctl",
  "export INVOCATION_ID=lab PATH=/run/bin:$PATH",
];

const missing = labMissing();
if (missing !== null) console.log(`skipped  lab tests: ${missing}`);

async function install(lab: Lab, node: LabNode): Promise<void> {
  await node.install({ local: true });
  const place = `${lab.share}/${node.name}.boot`;
  const [shell = "", ...rest] = (await Deno.readTextFile(place)).split("\n");
  await Deno.writeTextFile(place, [shell, ...SYSTEMD, ...rest].join("\n"));
  await node.host.must(`cp /lab/${node.name}.boot /disk/boot.sh && sync`);
}

Deno.test({
  name: "a drill resets the kernel of a node with a watchdog exactly once",
  ignore: missing !== null,
  ...{ sanitizeOps: false, sanitizeResources: false },
  fn: async () => {
    const lab = await Lab.make({ hosts: 2, memory: "512M" });
    const [a, b] = [new LabNode(lab, 1), new LabNode(lab, 2)];
    const whole = (node: LabNode) =>
      node.until(
        "the pair is whole",
        ({ quorate, armed, nodes }) =>
          quorate && armed && nodes.length === 2 &&
          nodes.every(({ state, role }) => state === "online" && role === "voter"),
        BEGIN_SECONDS,
      );
    try {
      for (const node of [a, b]) await install(lab, node);
      await Promise.all([a.start(), b.start()]);
      for (const node of [a, b]) await node.until("the daemon answers", () => true, BEGIN_SECONDS);
      await a.ask("POST", "/v1/init", { name: "lab", profile: "standard" }, BEGIN_SECONDS);
      const { ticket } = await a.ask("POST", "/v1/join/tickets", {});
      await b.ask("POST", "/v1/join", { ticket, disk: null }, BEGIN_SECONDS);
      await whole(a);
      const { node } = await whole(b);
      const order: Drill = {
        ...{ kind: "kill", node: b.name, boot: node?.boot ?? "", seconds: 5, host: true },
        ...{ at: Date.now(), state: "ordered", said: "" },
      };
      const text = new TextDecoder().decode(printDrill(order));
      await a.ask("PUT", `/v1/config/${DRILL_FILE}`, text);
      await until("the kernel has ended", BEGIN_SECONDS, () => b.host.pid() === null);
      const stored = await (await a.api("GET", `/v1/config/${DRILL_FILE}`)).bytes();
      const answer = parseDrill(stored);
      assert.deepEqual([answer?.state, answer?.host], ["begun", true]);
      assert.notEqual(a.host.pid(), null);
      await b.boot();
      await whole(b);
      await whole(a);
    } catch (error) {
      console.log(a.log(), b.log());
      throw error;
    } finally {
      for (const node of [a, b]) node.hangUp();
      await lab.close();
    }
  },
});
