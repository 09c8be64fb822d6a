/** The manual's recipe for Hetzner Cloud, with the real client and a stand-in for the API. */
import assert from "node:assert/strict";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { type Bed, findMissing, type Node, NODES } from "../bed/bed.ts";
import { FACTS } from "../services/all.ts";
import { expect, expectStatus, INSTALL, withRoutedBed } from "./site.ts";

const NAME = "hcloud moves an address at a provider that is slow, fails, limits and delivers late";
const FLOATING = "203.0.113.9";
const CLOUD = new URL("cloud_main.ts", import.meta.url).pathname;
const PID = "systemctl show --value -p MainPID nginx";
const QUIET = /^(?![^]*ha\.provider).*survives/;

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  await withRoutedBed("nginx", async (bed) => {
    const { rack } = bed;
    const [program = "", ...enter] = rack.network.switchPrefix;
    const addresses = [rack.network.router, FLOATING, ...NODES.map((node) => rack.address(node))];
    const args = [...enter, Deno.execPath(), "run", "-A", "--no-config", CLOUD, ...addresses];
    await using _cloud = new Deno.Command(program, { args, stdin: "null" }).spawn();
    await protect(bed);
    await moveBackAndForth(bed);
    const pid = await rack.must("nodeA", PID);
    assert.equal(await tellCloud(bed, "deliver"), "2");
    await expectServer(bed, "nodeA", "a late request");
    for (const [mood, quoted] of [["down", "unavailable"], ["limiting", "rate_limit"]] as const) {
      await tellCloud(bed, mood);
      await expectStatus(bed, "nodeB", new RegExp(`ha.provider .*${quoted}`));
      await rack.must("client", `curl -sf ${FLOATING}/ledger/`);
    }
    await expectStatus(bed, "nodeA", /NOT protected: the provider step .* on nodeB/);
    assert.equal(await rack.must("nodeA", PID), pid);
    await tellCloud(bed, "well");
    await closeFirewall(bed);
    await tellCloud(bed, "down");
    await bed.cutPower("nodeA");
    await expectStatus(bed, "nodeB", /failed to route it here/);
    await tellCloud(bed, "well");
    await expectServer(bed, "nodeB", "a power cut while the API was down");
  });
});

async function protect(bed: Bed): Promise<void> {
  const { rack } = bed;
  const [script = "", line = ""] = shellBlocks("reference/networks.md", "Hetzner Cloud");
  for (const [at, node] of NODES.entries()) {
    await rack.must(
      node,
      `printf '%s\\n' HCLOUD_ENDPOINT=http://${rack.network.router}/v1 SERVER=${at + 1} \\
        HCLOUD_TOKEN=${node === "nodeA" ? "writer" : "reader"} > /etc/hcloud.env
      ${INSTALL} hcloud-cli\n${script}`,
    );
  }
  await expect("the API listens", async () => await tellCloud(bed, "slow") === "null");
  const command = `${line.trim()} ${FACTS.nginx.protectOptions} --yes`;
  assert.match((await rack.run("nodeA", command)).err, /nodeB: the provider step .*token_readonly/);
  await rack.must("nodeB", "sed -i s/reader/writer/ /etc/hcloud.env");
  assert.match(await rack.must("nodeA", command), /survives/);
  await rack.must("client", `curl -sf ${FLOATING}/ledger/`);
  await rack.must("nodeA", "pentad ha set ip:nginx --monitor-interval 2");
  await rack.must("nodeA", "pentad export > /run/all.yaml; pentad apply --dry-run /run/all.yaml");
}

/** Leaves a request of nodeB on its way. */
async function moveBackAndForth(bed: Bed): Promise<void> {
  for (const [mood, node] of [["delaying", "nodeB"], ["slow", "nodeA"]] as const) {
    await tellCloud(bed, mood);
    await bed.rack.must(node, `pentad ha relocate group:nginx ${node}`);
    assert.equal(await bed.findActive("nginx", [node]), node);
    assert.equal(await tellCloud(bed, "holder"), `${NODES.indexOf(node) + 1}`);
    await expectStatus(bed, node, QUIET);
  }
}

async function closeFirewall(bed: Bed): Promise<void> {
  const { network } = bed.rack;
  await network.dropIncoming(0, `ip daddr ${FLOATING} ip protocol icmp`);
  await network.dropIncoming(0, `ip daddr ${FLOATING} tcp dport != 80`);
  await expectStatus(bed, "nodeA", /NOT protected: nodeB cannot reach 203.0.113.9/);
  await bed.rack.must("nodeA", "pentad ha set ip:nginx --reach-port 80");
  await expectStatus(bed, "nodeA", QUIET);
}

/** Returns the ID of the server that has the address. */
async function tellCloud({ rack }: Bed, order: string): Promise<string> {
  return (await rack.run("client", `curl -s ${rack.network.router}/control/${order}`)).out;
}

function expectServer(bed: Bed, node: Node, cause: string): Promise<void> {
  return expect(`after ${cause}, clients reach ${node}`, async () => {
    if (await tellCloud(bed, "holder") !== `${NODES.indexOf(node) + 1}`) return false;
    return (await bed.rack.run("client", `curl -sf -m 2 ${FLOATING}/ledger/`)).code === 0;
  });
}
