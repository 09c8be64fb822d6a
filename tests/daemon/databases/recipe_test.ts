/** The manual's recipe for PostgreSQL, word for word, on two hosts as Debian's package leaves them. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { LocalCluster } from "../../support/local_cluster.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";
import { BIN } from "./postgresql_world.ts";

const LIMIT_MS = 120_000;
const NAMES = ["nodeA", "nodeB"];
const VERSION = BIN?.split("/").at(-2) ?? "";

/** Returns the shell blocks of a section, with this host's version of PostgreSQL. */
function blocksOf(heading: string): readonly string[] {
  return shellBlocks("reference/databases.md", heading).map((block) =>
    block.replace(/\b15\b/g, VERSION)
  );
}

function isProtectedOn(node: string) {
  return ({ databases = [], resources }: StatusDocument) =>
    databases[0]?.writer === node && databases[0].current.length === NAMES.length &&
    resources.every((each) => each.state === "started" && each.node === node);
}

Deno.test("PostgreSQL is set up as the manual says, is taken over as it runs, and switches over", {
  ignore: isSkipped(
    "the recipe for PostgreSQL",
    await sshHostsMissing() ?? programsMissing("pg_ctlcluster"),
  ),
}, async () => {
  const hosts = await SshHosts.make(NAMES.length, { own: true });
  const cluster = new LocalCluster({
    names: NAMES,
    disk: false,
    watchdog: "process",
    network: hosts,
  });
  const on = async (at: number, script: string) => {
    const { code, stdout, stderr } = await hosts.run(at, ["sh", "-ec", `cd /\n${script}`]);
    assert.equal(code, 0, `${script}: ${new TextDecoder().decode(stderr)}`);
    return new TextDecoder().decode(stdout).trim();
  };
  const sql = (at: number, query: string) =>
    on(at, `runuser -u postgres -- psql -XAtqc '${query}'`);
  const node = cluster.node(0);
  try {
    await cluster.form("standard");
    const [both = "", first = "", second = "", add = ""] = blocksOf("PostgreSQL");
    for (const at of NAMES.keys()) {
      const names = NAMES.map((name, each) => `echo ${hosts.address(each)} ${name} >>/etc/hosts`);
      await on(at, names.join("\n"));
      await on(
        at,
        `rm -rf /etc/postgresql/${VERSION}/main /var/lib/postgresql/${VERSION}/main
        pg_createcluster -p 5432 --start ${VERSION} main -- -N`,
      );
      await on(at, both);
    }
    await sql(0, "create table numbers as select 1 as number");
    await on(0, first);
    await on(1, second);
    const started = await sql(0, "select pg_postmaster_start_time()");
    const address = hosts.address(0).replace(/\d+$/, "200");
    const words = await on(0, `pentad() { printf '%s\\n' "$@"; }\n${add}`);
    await node.run(...words.replace("10.0.0.5", address).split("\n"));
    await node.until("nodeB follows", isProtectedOn("nodeA"), LIMIT_MS);
    assert.equal(await sql(0, "select pg_postmaster_start_time()"), started);

    await sql(0, "insert into numbers values (2)");
    await node.run("ha", "switchover", "ocf:shop");
    await node.until("nodeA follows", isProtectedOn("nodeB"), LIMIT_MS);
    assert.equal(await sql(1, "select sum(number) from numbers"), "3");
  } catch (error) {
    console.log((await node.cli("status")).stdout, (await node.cli("database", "list")).stdout);
    throw error;
  } finally {
    await cluster.close();
    await hosts.close();
  }
});
