/** Scripts written for Proxmox VE's reports can read pentad's reports too. */
import assert from "node:assert/strict";
import { done, withDaemon } from "../world.ts";

Deno.test("ha-manager and pvecm report in Proxmox VE's format, and run pentad's commands", async () => {
  await withDaemon(async ({ cli }) => {
    const run = async (line: string) => done(await cli(line.split(" ")));
    const added = await run("ha-manager add ip:192.0.2.7 --max_restart 3");
    assert.match(added.err, /pentad ha add ip:192\.0\.2\.7 --max-restart 3/);
    const config = (await run("ha-manager config")).out;
    assert.match(config, /^ip:192\.0\.2\.7\n(\t\w+ .*\n)*\tmax_restart 3\n/m);
    const status = (await run("ha-manager status")).out.split("\n");
    assert.equal(status[0], "quorum OK");
    assert.match(
      status[1] ?? "",
      /^master \S+ \(active, \w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}\)$/,
    );
    assert.ok(status.some((line) => /^lrm \S+ \((active|idle), /.test(line)));
    assert.ok(status.some((line) => /^service ip:192\.0\.2\.7 \(\S+, \w+\)$/.test(line)));

    const cluster = (await run("pvecm status")).out;
    assert.match(cluster, /^Quorate: +Yes$/m);
    assert.match(cluster, /^Expected votes: +\d+$/m);
    assert.match(cluster, /^0x00000001 +1 .*\(local\)$/m);
    assert.match((await run("pvecm nodes")).out, /^ +1 +1 \S+ \(local\)$/m);
    const refused = await cli(["pvecm", "expected", "1"]);
    assert.equal(refused.code, 2);
    assert.ok(refused.err.includes("cli.no-counterpart"));
  });
});
