/** What the sockets of a service mean for its verdict. `tests/daemon/protect/sockets_test.ts` has real ones. */
import assert from "node:assert/strict";
import {
  identifyPort,
  judgePorts,
  listBoundPorts,
  listPortNames,
} from "../../../mod/base/requirements/ports.ts";
import { isFinding } from "../../../mod/base/requirements/record.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { parseSockets } from "./sockets.ts";

const ADDRESS = "10.0.0.9/24";
const BIND = "udp/127.0.0.1:53 udp/10.0.0.1:53 udp/fe80::1:53";
const NMBD = "udp/0.0.0.0:137 udp/10.0.0.1:137 udp/10.0.0.255:137";
const KEA = "packet/*:0 udp/10.0.0.1:67";

/** The first look is the plan's, and the second follows the restart. Returns the last result. */
function inspect(looks: string, address: string | null = ADDRESS): readonly Requirement[] {
  const isConfigured = (host: string) => looks.includes(`listen=${host}`);
  let recorded: readonly Requirement[] | null = null;
  let previous: readonly string[] = [];
  for (const [at, sockets] of looks.split("|").map(parseSockets).entries()) {
    recorded = judgePorts(sockets, {
      address,
      recorded,
      previous,
      hasRestarted: at === 1,
      isConfigured,
    });
    previous = sockets.map(identifyPort);
  }
  return recorded ?? [];
}

const CASES: readonly (readonly [string, looks: string, found: string, (string | null)?])[] = [
  ["TCP on all addresses", "tcp/*:80 | tcp/*:80", ""],
  ["OpenVPN, in the plan", "udp/*:1194", "unreplicated replies:udp/1194, note closed:udp/1194"],
  ["OpenVPN with multihome", "udp/*:1194 | udp/*:1194+", ""],
  ["OpenVPN on its address", "udp/*:1194 | udp/10.0.0.9:1194", ""],
  ["OpenVPN without an address", "udp/*:1194 | udp/*:1194", "", null],
  ["a socket that cannot be asked", "| udp/*:69?", "doubt replies:udp/69"],
  ["only IPv6 replies well", "| udp/0.0.0.0:88 udp/:::88+", "unreplicated replies:udp/88"],
  [
    "the host's address, in the plan",
    "tcp/10.0.0.1:80",
    "unreplicated port:80, note closed:tcp/80",
  ],
  ["UDP on it, beside TCP", "| tcp/*:88 udp/10.0.0.1:88", "unreplicated port:udp/88"],
  ["the host's address, and none that moves", "| tcp/10.0.0.1:80", "unreplicated port:80", null],
  ["both addresses", "| tcp/10.0.0.1:80 tcp/10.0.0.9:80", "doubt port:80"],
  ["another family", "| tcp/0.0.0.0:80", "unreplicated port:80", "fd00::9/64"],
  ["IPv6 in another spelling", "| udp/fd00::9:53", "", "FD00:0::9/64"],
  ["BIND, in the plan", BIND, "note port:udp/53, note closed:udp/53"],
  ["BIND", `${BIND} | ${BIND} udp/10.0.0.9:53`, ""],
  ["BIND with a list of addresses", `${BIND} | ${BIND}`, "unreplicated port:udp/53"],
  [
    "a list with both",
    `| ${BIND} udp/10.0.0.9:53 listen=10.0.0.1 listen=10.0.0.9`,
    "doubt port:udp/53",
  ],
  ["a list, and no address", `| ${BIND} listen=10.0.0.1`, "unreplicated port:udp/53", null],
  ["one of two sockets replies well", "| udp/*:88 udp/0.0.0.0:88+", "unreplicated replies:udp/88"],
  ["nmbd", `${NMBD} | ${NMBD} udp/10.0.0.9:137`, ""],
  ["Kea", `${KEA} | ${KEA}`, ""],
  ["multicast", "| udp/239.255.255.250:1900", ""],
  ["a resolver's queries", "udp/*:53+ udp/*:7001 | udp/*:53+ udp/*:7002", ""],
  ["a passive transfer", "tcp/*:21 | tcp/*:21 tcp/10.0.0.1:7001", ""],
  ["a high port that comes back", "udp/*:51413 | udp/*:51413", "unreplicated replies:udp/51413"],
  [
    "one that comes back late",
    "tcp/*:1 tcp/*:2 udp/*:51413 | tcp/*:1 | tcp/*:2 udp/*:51413",
    "unreplicated replies:udp/51413",
  ],
  ["a control port beside it", "| udp/127.0.0.1:323 udp/*:5060", "unreplicated replies:udp/5060"],
  ["one that does not", "udp/*:40001 | udp/*:40002 | udp/*:40002", "note random-ports"],
  ["a slow start", "tcp/*:25 tcp/*:143 | tcp/*:25", "doubt closed:tcp/143"],
  ["a port that stays closed", "tcp/*:25 | |", "unreplicated closed:tcp/25"],
  ["a port that is closed later", "tcp/*:25 tcp/*:143 | tcp/*:25 tcp/*:143 | tcp/*:25", ""],
  ["the last port is closed", "tcp/*:25 | tcp/*:25 | |", "unreplicated ports"],
  ["loopback", "| tcp/127.0.0.1:80", "advice loopback"],
];

for (const [name, looks, found, address] of CASES) {
  Deno.test(`judgePorts(): ${name}`, () => {
    const findings = inspect(looks, address).filter(isFinding);
    assert.equal(findings.map(({ kind, key }) => `${kind} ${key}`).join(", "), found);
  });
}

Deno.test("a new port is recorded once it has lasted", () => {
  const looks = "tcp/*:53 | tcp/*:53 tcp/::1:8";
  assert.deepEqual(listPortNames(inspect(looks)), ["tcp/*:53"]);
  assert.deepEqual(listPortNames(inspect(`${looks} | tcp/::1:8`)), ["tcp/[::1]:8"]);
});

Deno.test("listBoundPorts() names what is configured for the address, not what has found it", () => {
  const sockets = `${BIND} udp/10.0.0.9:53 ${NMBD} udp/10.0.0.9:137 tcp/*:22
    tcp/10.0.0.9:80 tcp/127.0.0.1:80 tcp/10.0.0.9:81 tcp/10.0.0.1:81`;
  assert.deepEqual(listBoundPorts(parseSockets(sockets), ADDRESS), ["tcp/80", "tcp/81"]);
});
