/** A host creates a cluster while its request to join another one is still pending. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";
import { parseTicket, printTicket } from "../../../mod/join/ticket.ts";

/** Forwards data between two connections in both directions until they close. */
async function carry(one: Deno.TcpConn, other: Deno.TcpConn): Promise<void> {
  await Promise.allSettled([
    one.readable.pipeTo(other.writable),
    other.readable.pipeTo(one.writable),
  ]);
}

Deno.test("a welcome that arrives after this host created its own cluster leaves that cluster intact", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const [a, b] = [cluster.node(0), cluster.node(1)];
  const gate = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  let carried: Promise<void> = Promise.resolve();
  try {
    await Promise.all([a.start(), b.start()]);
    await a.run("init", "first", "--profile", "fast");
    const ticket = parseTicket(await a.run("join", "ticket", "new"));
    assert.ok(ticket?.peers[0]);
    const peers = [`127.0.0.1:${gate.addr.port}`];
    const post = (path: string, body: object) =>
      b.api("POST", path, {
        body: JSON.stringify(body),
        headers: { "Content-Type": "application/json" },
      });
    const joining = post("/v1/join", { ticket: printTicket({ ...ticket, peers }) });
    // The host was not a member yet, so the join has begun to connect.
    const dialled = await gate.accept();
    assert.equal((await post("/v1/init", { name: "second", profile: "fast" })).status, 200);
    const [hostname, port] = ticket.peers[0].split(":");
    const onward = await Deno.connect({ hostname: hostname ?? "", port: Number(port) });
    carried = carry(dialled, onward);
    const joined = await joining;
    assert.equal((await joined.json()).code, "join.already-member");
    const status = await b.until("it is what it made", ({ config }) => config.writable);
    assert.equal(status.cluster?.name, "second");
    assert.deepEqual(
      [...Deno.readDirSync(`${b.folder}/state`)].filter(({ name }) => name.startsWith("left-")),
      [],
      "nothing was put aside",
    );
  } finally {
    gate.close();
    await cluster.close();
    await carried;
  }
});
