/**
 * Both hosts of a pair are destroyed, one after the other, and replaced as docs/members.md says,
 * while a client writes rows and files.
 */
import assert from "node:assert/strict";
import { FILES_FOLDER } from "../../../mod/base/cluster/disk_place.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { shellBlocks } from "../../support/manual.ts";
import { setUp } from "../../support/set_up.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { fingerprint, letIn } from "../../support/ssh_roots.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { Machines } from "../machines.ts";
import { ADDRESS } from "./customer.ts";
import { Shop } from "./shop.ts";

const NAME = "each host of a pair is destroyed and replaced with one command, and no data is lost";
const missing = labMissing() ?? programsMissing("drbdadm", "pg_ctlcluster");
const FILE_SERVICE = ["disk:data", "ocf:files"];
const ALL = [...FILE_SERVICE, "ocf:shop", "ip:shop"];

const STEPS: readonly (readonly [string, (shop: Shop) => Promise<void>])[] = [
  ["a pair has a witness, a disk and PostgreSQL", (shop) => setUp(() => begin(shop))],
  ["h1 is destroyed, and h2 has all data", (shop) => destroy(shop, 0)],
  ["a new h1 is deployed", (shop) => replace(shop, 0)],
  ["h2 is destroyed, and the new h1 has all data", (shop) => destroy(shop, 1)],
  ["a new h2 is deployed", (shop) => replace(shop, 1)],
  ["the new h2 has all data", readLast],
];

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: async () => {
    const shop = new Shop(await Machines.make(3));
    try {
      for (const [name, step] of STEPS) {
        const started = performance.now();
        await step(shop);
        console.log(`${name} (${((performance.now() - started) / 1000).toFixed(0)} s)`);
      }
    } catch (error) {
      for (const node of shop.machines.nodes.slice(0, 2)) {
        console.log(`${node.host.console()}\n${node.log()}\n${await node.events()}`);
      }
      throw error;
    } finally {
      await shop.customer.stop();
      await shop.machines.close();
    }
  },
});

async function begin(shop: Shop): Promise<void> {
  await shop.open();
  await shop.untilProtected();
  shop.customer.start();
  await shop.customer.goOn(BEGIN_SECONDS);
}

/** The new machine boots while the survivor waits for the proof of the old one's death. */
async function destroy(shop: Shop, at: number): Promise<void> {
  const { machines, customer } = shop;
  const survivor = machines.node(1 - at);
  await machines.node(at).host.cut();
  if (customer.fileServer !== survivor.host) customer.fileServer = null;
  await machines.renew(at);
  await shop.equip(at);
  await shop.untilOn(survivor, ALL);
  await customer.goOn(BEGIN_SECONDS);
  await customer.assertRowsAt(ADDRESS);
  await customer.assertFilesOn(survivor.host);
}

async function replace(shop: Shop, at: number): Promise<void> {
  const { machines, customer } = shop;
  const survivor = machines.node(1 - at);
  await letIn(machines, 1 - at, at);
  const [block = ""] = shellBlocks("members.md", "Replace a dead host");
  const command = block.replace("nodeA# ", "").replace("nodeB", machines.address(at))
    .replace("FINGERPRINT", await fingerprint(machines, at));
  if (at === 0) await refuseOldData(shop, command);
  const servers = "pgrep --oldest --exact postgres";
  const [server, rows] = [await survivor.host.must(servers), customer.rows.length];
  const { code, err } = await shop.try(1 - at, command);
  if (code !== 0) assert.fail(`${command}: exit ${code}: ${err}${await lastSigns(shop)}`);
  console.log(err);
  assert.match(err, /copies: "h\d" has the disk data, the database shop/);
  assert.equal(await survivor.host.must(servers), server, "the database was not restarted");
  assert.ok(customer.rows.length > rows, "the database served meanwhile");
  await shop.untilProtected();
  await customer.goOn(BEGIN_SECONDS);
}

/** The report of a long run may keep only the error, so this goes into its message. */
async function lastSigns({ machines }: Shop): Promise<string> {
  const tail = (text: string, lines: number) => text.trimEnd().split("\n").slice(-lines).join("\n");
  const signs = machines.nodes.slice(0, 2).map(async (node) => {
    const { host } = node;
    if (host.pid() === null) return `${node.name} is off:\n${tail(host.console(), 6)}`;
    return tail((await node.events()).replace(/^.* (txn_id|ack)=.*\n/gm, ""), 6);
  });
  return (await Promise.all(signs)).join("\n");
}

/** A host with a file in the place of its copy is refused before pentad is installed there. */
async function refuseOldData(shop: Shop, command: string): Promise<void> {
  const file = `${FILES_FOLDER}data.img`;
  await shop.run(0, `mkdir -p ${FILES_FOLDER}; echo old >${file}`);
  const { code, err } = await shop.try(1, command);
  assert.equal(code, EXIT.unsafe, err);
  assert.ok(err.includes("join.unfit-host") && err.includes(file), err);
  await shop.run(0, `grep -qx old ${file}; test ! -e /usr/local/bin/pentad; rm ${file}`);
}

async function readLast(shop: Shop): Promise<void> {
  const { machines, customer } = shop;
  const last = machines.node(1);
  await customer.stop();
  await last.ask("POST", "/v1/ha/resources/disk:data/migrate", { node: last.name });
  await shop.untilOn(last, FILE_SERVICE);
  await customer.assertFilesOn(last.host);
  await customer.assertRowsAt(machines.address(1));
  console.log(
    `${last.name} has all ${customer.rows.length} rows and ${customer.files.length} files`,
  );
}
