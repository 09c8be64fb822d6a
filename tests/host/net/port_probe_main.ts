/** Probes ports behind real rules. `port_probe_test.ts` gives it a network namespace. */
import assert from "node:assert/strict";
import {
  adviseOpening,
  FIND_FIREWALL,
  parseFirewall,
} from "../../../mod/base/platform/firewall.ts";
import { probePort } from "../../../mod/host/linux/net/port_probe.ts";
import { must } from "../../../scripts/lab/shell.ts";

assert.deepEqual(Deno.networkInterfaces(), [], "the namespace is new");
await must("ip", "link", "set", "lo", "up");
await must(
  "nft",
  `table inet wall { chain in { type filter hook input priority 0
  tcp dport 3 drop; tcp dport 4 reject; tcp dport 5 reject with icmpx admin-prohibited; }; }`,
);
for (const hostname of ["127.0.0.1", "::1"]) {
  using listener = Deno.listen({ hostname, port: 1 });
  const states = await Promise.all([1, 2, 3, 4, 5].map((port) => probePort(hostname, port)));
  assert.deepEqual(states, ["open", "unused", "blocked", "blocked", "blocked"]);
  using client = await Deno.connect({ hostname, port: 1 });
  using first = await listener.accept();
  assert.deepEqual(first.remoteAddr, client.localAddr, "the server has not seen the probe");
  const firewall = parseFirewall(await must("sh", "-c", FIND_FIREWALL)) ?? assert.fail();
  const remedy = adviseOpening(firewall, [{ protocol: "tcp", port: 3, source: hostname }]);
  await must("sh", "-c", /^run (nft .*),/.exec(remedy)?.[1] ?? assert.fail(remedy));
  assert.equal(await probePort(hostname, 3), "unused");
}
