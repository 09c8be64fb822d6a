/** Whether an address on another host counts as reachable, behind various firewalls. */
import assert from "node:assert/strict";
import { must } from "../../../scripts/lab/shell.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped } from "../../support/skip.ts";

const NAME = "an address is reached by ARP, by ping or by TCP";
const MODULE = new URL("../../../mod/host/linux/checks/reach.ts", import.meta.url);
const SCRIPT = `import { isReachable } from "${MODULE}";
  const usual = { prefix: null, interface: null, port: 5406 };
  for (const [address, isRouted] of JSON.parse(Deno.args[0])) {
    console.log(String(await isReachable({ ...usual, address, isRouted })));
  }
  Deno.exit();`;

Deno.test({ name: NAME, ignore: isSkipped(NAME, await namespacesMissing()) }, async () => {
  const network = await Namespaces.make(3);
  const run = (at: number, ...words: string[]) => must("env", ...network.prefix(at), ...words);
  try {
    for (const at of [0, 1]) {
      await run(at, "ip", "addr", "add", `fd00::${at + 1}/64`, "dev", "eth0", "nodad");
    }
    await network.dropIncoming(1, "meta l4proto { icmp, tcp }");
    await network.dropIncoming(1, "icmpv6 type echo-request");
    await network.dropIncoming(2, `ip daddr ${network.address(2)} ip protocol icmp`);
    await network.dropIncoming(2, `ip daddr ${network.second(2)} ip protocol tcp`);
    const table: [address: string, isRouted: boolean, isReached: boolean][] = [
      [network.address(1), false, true],
      ["fd00::2", false, true],
      [network.address(1), true, false],
      [network.address(2), true, true],
      [network.second(2), true, true],
      [network.address(9), false, false],
    ];
    const out = await run(0, Deno.execPath(), "eval", SCRIPT, JSON.stringify(table));
    assert.deepEqual(out.trim().split("\n"), table.map((row) => String(row[2])));
  } finally {
    await network.close();
  }
});
