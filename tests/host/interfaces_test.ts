/** What a node finds out about the interfaces of its own links. */
import assert from "node:assert/strict";
import { Namespaces, namespacesMissing } from "../support/namespaces.ts";
import { must } from "./agent_world.ts";

const MISSING = await namespacesMissing();
if (MISSING !== null) console.log(`skipped: ${MISSING}`);

const MODULE = new URL("../../mod/host/linux/net/interfaces.ts", import.meta.url).href;

Deno.test({
  name: "OwnInterfaces reports a link without a carrier, and an address that is on no interface",
  ignore: MISSING !== null,
  fn: async () => {
    const network = await Namespaces.make(1);
    try {
      const own = `${network.address(0)}:5405`;
      const all = [own, "192.0.2.77:5404", "127.0.0.1:5403", "0.0.0.0:5402", "host.example:5401"];
      const code = `import { OwnInterfaces } from ${JSON.stringify(MODULE)};
        console.log(JSON.stringify(new OwnInterfaces(${JSON.stringify(all)}).now))`;
      const deno = [Deno.execPath(), "eval", "--no-check", "--ext=ts", code];
      const look = async () => JSON.parse(await must(...network.prefix(0), ...deno));
      const missing = { address: "192.0.2.77:5404", name: null, up: false };
      assert.deepEqual(await look(), [{ address: own, name: "eth0", up: true }, missing]);
      await must(...network.prefix(0), "ip", "link", "set", "eth0", "down");
      assert.deepEqual(await look(), [{ address: own, name: "eth0", up: false }, missing]);
    } finally {
      await network.close();
    }
  },
});
