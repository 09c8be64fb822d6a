/** The manual's HAProxy in front of a database that has no address of its own. */
import assert from "node:assert/strict";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { type Bed, findMissing, findPeer, type Node, NODES } from "../bed/bed.ts";
import { PG_CONFIG } from "../services/all.ts";
import { expect, expectStatus, INSTALL, withRoutedBed } from "./site.ts";

const NAME = "HAProxy follows the health URL, which never says 200 on two hosts";
const PSQL = "psql -XAtq postgresql://app:secret@127.0.0.1/shop?connect_timeout=2 -c";
const WRITE =
  `${PSQL} 'insert into ledger select count(*) from ledger returning inet_server_addr()'`;
const SIGNAL = "systemctl kill --kill-whom=main pentad --signal";

type Act = (bed: Bed, node: Node) => Promise<unknown>;
const FAULTS: readonly (readonly [name: string, begin: Act, end: Act])[] = [
  ["a power cut", (bed, node) => bed.cutPower(node), (bed, node) => bed.boot(node)],
  [
    "a cut cable",
    ({ rack }, node) => rack.network.plug(NODES.indexOf(node), false),
    ({ rack }, node) => rack.network.plug(NODES.indexOf(node), true),
  ],
  [
    "a frozen daemon",
    // Without the pulse, the keeper does not have the daemon restarted in time.
    ({ rack }, node) =>
      rack.must(node, `ln -sf /dev/null /run/pentad/daemon.pulse; ${SIGNAL} STOP`),
    ({ rack }, node) => rack.run(node, `${SIGNAL} CONT`),
  ],
];

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  await withRoutedBed("postgresql", async (bed) => {
    const { rack } = bed;
    await setUp(bed);
    await expectWriter(bed, "nodeA", "the set-up");
    await expectStatus(bed, "nodeA", /survives/);
    await rack.must(
      "nodeA",
      `printf '[Service]\\nRestartSec=1h\\n' |
        install -D -m 644 /dev/stdin /run/systemd/system/pentad.service.d/stay.conf
      systemctl daemon-reload; pentad ha disarm`,
    );
    await expect("the lease is suspended", async () => {
      return (await rack.run("nodeA", "pentad status")).out.includes("lease suspended");
    });
    await rack.must("nodeA", `${SIGNAL} KILL`);
    await expect("HAProxy misses the daemon", async () => {
      return (await rack.must("client", "journalctl -u haproxy")).includes("Running on backup");
    });
    assert.equal(await rack.must("client", WRITE), rack.address("nodeA"));
    await rack.must("nodeA", "systemctl start pentad");
    await expectWriter(bed, "nodeA", "a restart while HA is disarmed");
    await rack.must("nodeA", "pentad ha arm");
    let active: Node = "nodeA";
    for (const [name, begin, end] of FAULTS) {
      for (const node of NODES) await expectStatus(bed, node, /survives/);
      await begin(bed, active);
      await expectWriter(bed, findPeer(active), name);
      await end(bed, active);
      active = findPeer(active);
    }
    await expectStatus(bed, "nodeA", /survives/);
    assert.equal(await rack.must("client", "xargs < /run/answers"), "nodeA nodeB nodeA nodeB");
    await rack.must("nodeA", "pentad ha health-url off");
    await expect("the port closes", async () => await ask(bed, "nodeB") === "000");
  });
});

async function setUp(bed: Bed): Promise<void> {
  const { rack } = bed;
  await rack.must(
    "nodeA",
    `echo 'host shop app ${rack.address("client")}/32 scram-sha-256' >> ${PG_CONFIG}/pg_hba.conf
    pentad protect postgresql --yes || [ $? = 3 ]; pentad ha set ocf:postgresql --failback 0`,
  );
  assert.equal(await ask(bed, "nodeA"), "000");
  await rack.must("nodeA", shellBlocks("reference/networks.md", "A health URL").join(""));
  await expect("the standby says 503", async () => await ask(bed, "nodeB") === "503");
  await expect("the writer says 200", async () => await ask(bed, "nodeA") === "200");
  const recipe = shellBlocks("reference/networks.md", "HAProxy").join("")
    .replaceAll("192.0.2.1", rack.address("nodeA")).replaceAll("192.0.2.2", rack.address("nodeB"));
  await Deno.copyFile(new URL("prober.py", import.meta.url), `${rack.given}/prober.py`);
  await rack.must(
    "client",
    `${INSTALL} haproxy\n${recipe}
    systemd-run -p StandardOutput=file:/run/answers python3 /given/prober.py postgresql`,
  );
  for (const node of NODES) await rack.must(node, "sync -f /");
}

async function ask({ rack }: Bed, node: Node): Promise<string> {
  return (await rack.run("client", `curl -s -m 5 -w '%{http_code}' ${node}:5408/postgresql`)).out;
}

function expectWriter(bed: Bed, node: Node, cause: string): Promise<void> {
  return expect(`after ${cause}, clients write on ${node}`, async () => {
    if (await ask(bed, node) !== "200") return false;
    return (await bed.rack.run("client", WRITE, 10)).out === bed.rack.address(node);
  });
}
