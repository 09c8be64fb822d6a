/** `protect` and `check` find what real firewalls block, and the commands that they print open it. */
import assert from "node:assert/strict";
import type { Finding } from "../../mod/explain/finding.ts";
import { until } from "../../scripts/lab/shell.ts";
import { isSkipped } from "../support/skip.ts";
import { Bed, COMMAND_LIMIT_S, findMissing, NODES } from "./bed/bed.ts";
import { buildPackage } from "./packages.ts";
import { FACTS } from "./services/all.ts";

const NAME = "protect and check try the module, a volume and each port";
const NGINX = `pentad protect nginx ${FACTS.nginx.protectOptions}`;

async function setRule({ rack }: Bed, host: string, rule: string): Promise<void> {
  await rack.must(
    host,
    `nft 'flush ruleset; table inet wall { chain in { type filter hook input priority 0; ${rule}; }; }'`,
  );
}

async function followRemedy({ rack }: Bed, text: string): Promise<void> {
  const [, host = "", command = ""] = /on (node.), run (nft [^,]+),/.exec(text) ??
    assert.fail(text);
  await rack.must(host, command);
}

async function readRefusal({ rack }: Bed, command: string): Promise<string> {
  const { err } = await rack.run("nodeA", `${command} --yes`, COMMAND_LIMIT_S);
  assert.match(err, /ha\.hosts-unready/);
  return err.replace(/\s+/g, " ");
}

async function checkPorts({ rack }: Bed, host: string): Promise<string> {
  const findings: Finding[] =
    JSON.parse((await rack.run(host, "pentad check --json")).out).findings;
  return findings.filter(({ check }) => check === "port").map(({ level, what, fix }) =>
    `${level}: ${what}; ${fix}`
  ).join("\n");
}

const STEPS: Readonly<Record<string, (bed: Bed) => Promise<void>>> = {
  async "one refusal names the module, the volume and the port"(bed) {
    const { rack } = bed;
    await setRule(bed, "nodeB", "tcp dport 5420 reject");
    await rack.must(
      "nodeB",
      "sed -i s/8.4/9.2/ /given/drbd/version; sed -i '2i [ $1 != --find ] || exit 1' /usr/sbin/losetup",
    );
    const text = await readRefusal(bed, NGINX);
    await rack.must("nodeB", "sed -i s/9.2/8.4/ /given/drbd/version; sed -i 2d /usr/sbin/losetup");
    await followRemedy(bed, text);
    assert.match(
      text,
      /nodeB: this host has DRBD 9.*nodeB: a trial volume.*nodeB: nodeA cannot reach TCP port 5420/,
    );
    for (const node of NODES) {
      await rack.must(node, "! ls -A /var/lib | grep -e trial -e pentad-disks");
    }
    await rack.must("nodeA", `${NGINX} --yes || [ $? = 3 ]`, COMMAND_LIMIT_S);
  },
  async "a database needs its port on the source too"(bed) {
    await setRule(bed, "nodeA", "iif != lo tcp dport 5432 drop");
    const text = await readRefusal(bed, "pentad protect postgresql");
    assert.match(text, /nodeA: nodeB cannot reach TCP port 5432/);
    await followRemedy(bed, text);
    await bed.rack.must("nodeA", "pentad protect postgresql --yes || [ $? = 3 ]", COMMAND_LIMIT_S);
  },
  async "either host finds the ports that are closed later"(bed) {
    await setRule(bed, "nodeB", "iif != lo tcp flags syn tcp dport { 5406, 5420, 5432 } drop");
    const text = await checkPorts(bed, "nodeA");
    assert.match(
      text,
      /^fail: .*5406 \(configuration\), 5420 \(disk nginx\), 5432 \(database postgresql\)/,
    );
    assert.equal(await checkPorts(bed, "nodeB"), text);
    await followRemedy(bed, text);
    assert.match(await checkPorts(bed, "nodeA"), /^ok: .*\(7\)/);
  },
  async "the witness"(bed) {
    await setRule(bed, "client", "tcp flags syn tcp dport 5407 drop");
    assert.match(
      await checkPorts(bed, "nodeA"),
      /TCP port 5407 .* on the witness, .*dport 5407 accept/,
    );
    await bed.rack.must("client", "nft flush ruleset");
  },
  async "the peer port, with its connections"(bed) {
    await setRule(bed, "nodeB", "tcp dport 5406 drop");
    for (const node of NODES) {
      assert.match(await checkPorts(bed, node), /TCP port 5406 .* on nodeB, .*nft/);
    }
  },
  async "the heartbeat"(bed) {
    const awaitLinks = (wanted: string) =>
      Promise.all(
        NODES.map((node) =>
          until(`${node} has ${wanted} links`, COMMAND_LIMIT_S, async () =>
            (await bed.readStatus(node))?.nodes.some(({ links }) =>
              links === wanted
            ) === true)
        ),
      );
    await setRule(bed, "nodeB", "udp dport 5405 drop");
    await awaitLinks("0/1");
    assert.match(await checkPorts(bed, "nodeA"), /UDP port 5405; on nodeB/);
    await followRemedy(bed, await checkPorts(bed, "nodeB"));
    await awaitLinks("1/1");
  },
};

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async (t) => {
  const bed = await Bed.make();
  try {
    await bed.open(await buildPackage(bed.rack.folder), ["nginx", "postgresql"]);
    for (const host of [...NODES, "client"]) {
      await bed.rack.must(
        host,
        "apt-get install -qqy --no-download --no-install-recommends nftables",
        COMMAND_LIMIT_S,
      );
    }
    for (const [name, step] of Object.entries(STEPS)) await t.step(name, () => step(bed));
  } finally {
    await bed.close();
  }
});
