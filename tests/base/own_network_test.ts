/** Which addresses two nodes use for large transfers. */
import assert from "node:assert/strict";
import {
  hostIn,
  migrationNetworkIn,
  parseNetwork,
  transferHosts,
} from "../../mod/base/cluster/own_network.ts";

const A = { peer: "192.0.2.1:5406", links: ["192.0.2.1:5405", "10.1.0.1:5405", "[fd00::1]:5405"] };
const B = { peer: "192.0.2.2:5406", links: ["192.0.2.2:5405", "10.1.0.2:5405"] };

Deno.test("parseNetwork() reads networks, and refuses everything else", () => {
  for (const text of ["10.1.0.0/24", "10.1.0.7/32", "fd00::/64"]) {
    assert.ok(parseNetwork(text), text);
  }
  for (
    const text of ["", "10.1.0.0", "10.1.0.0/0", "10.1.0.0/33", "10.1.0/24", "fd00::/129", "a/8"]
  ) {
    assert.equal(parseNetwork(text), null, text);
  }
});

Deno.test("both nodes use the network if both have a link there, and otherwise neither does", () => {
  const hosts = (network: string | null) =>
    transferHosts(network === null ? null : parseNetwork(network), [A, B]);
  assert.deepEqual(hosts("10.1.0.0/24"), ["10.1.0.1", "10.1.0.2"]);
  assert.deepEqual(hosts("fd00::/64"), ["192.0.2.1", "192.0.2.2"]);
  assert.deepEqual(hosts(null), ["192.0.2.1", "192.0.2.2"]);
  const v6 = parseNetwork("fd00::/64");
  assert.equal(v6 && hostIn(v6, A), "fd00::1");
});

Deno.test("migrationNetworkIn() finds the network in a handwritten datacenter.cfg", () => {
  const text = "# here\r\nha: x=1\r\n Migration : type=secure, Network=10.1.0.0/24\r\n";
  assert.equal(migrationNetworkIn(text)?.prefix, 24);
  for (const none of ["", "migration: secure", "# migration: network=10.1.0.0/24"]) {
    assert.equal(migrationNetworkIn(none), null, none);
  }
});
