import assert from "node:assert/strict";
import { addressIn } from "../../../mod/host/linux/system/host_facts.ts";

const ZERO = "0".repeat(32);
const NONE = { route: "", ipv6_route: "", if_inet6: "" };

function on(name: string, address: string) {
  return { name, address, family: address.includes(":") ? "IPv6" : "IPv4" } as const;
}

Deno.test("a host is reached at a permanent address on its default route's interface", () => {
  const interfaces = [
    ...[on("lo", "::1"), on("eth0", "fd00::1"), on("eth0", "fe80::1")],
    ...[on("eth1", "fd00:1::50"), on("eth1", "fd00:1::7"), on("eth1", "fd00:1::1")],
  ];
  // proc(5): the address of a resource (deprecated), a privacy address (temporary), and the host's
  // own.
  const if_inet6 = [
    "fd000001000000000000000000000050 03 40 00 a2     eth1",
    "fd000001000000000000000000000007 03 40 00 01     eth1",
    "fd000001000000000000000000000001 03 40 00 82     eth1",
  ].join("\n");
  const route = (name: string, { metric = "00000400", flags = "00000003" } = {}) =>
    `${ZERO} 00 ${ZERO} 00 ${ZERO} ${metric} 00000001 00000000 ${flags} ${name}`;
  const ipv6_route = [
    route("lo", { metric: "ffffffff", flags: "00200200" }),
    route("eth0", { metric: "00000800" }),
    route("eth1"),
  ].join("\n");
  assert.equal(addressIn({ ...NONE, interfaces, if_inet6, ipv6_route }), "fd00:1::1");
  assert.equal(addressIn({ ...NONE, interfaces, if_inet6 }), "fd00::1");
  const both = [...interfaces, on("eth2", "192.0.2.1")];
  const four = "Iface\tDestination\n" +
    "eth2\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0\n";
  const dual = { interfaces: both, if_inet6, ipv6_route, route: four };
  assert.equal(addressIn(dual), "192.0.2.1");
  assert.equal(addressIn({ ...NONE, interfaces: [on("lo", "127.0.0.1")] }), null);
});
