/** What the inspector reads from the real sockets of a unit. */
import assert from "node:assert/strict";
import { isFinding, NOTHING_OBSERVED } from "../../../mod/base/requirements/record.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { InspectedHost, outlineUnit } from "./inspected_host.ts";

const NAME = "a unit's sockets show where it replies from, who uses it, and that it is stopped";
const missing = await systemdHostMissing() ?? programsMissing("python3");
const ADDRESS = "192.0.2.9/24";

/** It closes the socket that systemd passes to it. 8 is IP_PKTINFO. */
const SERVER = `import os, signal, sys
from socket import *
os.close(3)
def bind(family, place, option=None):
    each = socket(family, SOCK_DGRAM)
    if option: each.setsockopt(*option, 1)
    each.bind(place)
    return each
kept = [bind(AF_INET, ("", 1)), bind(AF_INET, ("", 2), (IPPROTO_IP, 8)), bind(AF_INET6, ("", 3)),
    bind(AF_INET6, ("", 4), (IPPROTO_IPV6, IPV6_RECVPKTINFO)), bind(AF_INET6, ("::ffff:192.0.2.1", 5)),
    create_server(("", 64738), family=AF_INET6, dualstack_ipv6=True)]
kept += [bind(AF_INET, (host, 7)) for host in ["127.0.0.1", *sys.argv[1:]]]
signal.pause()`;
const PREPARE = `cd /etc/systemd/system; echo "$1" > /run/shop.py
printf '%s\\n' [Service] 'ExecStart=/usr/bin/python3 /run/shop.py 192.0.2.1 192.0.2.9' > shop.service
printf '%s\\n' [Socket] ListenDatagram=6 > shop.socket
for last in 7 8 9; do ip address add 192.0.2.$last/24 dev eth0; done
systemctl start shop.socket; systemctl start shop`;
const CLIENTS = `from socket import *
for source, target in ("7", "1"), ("8", "9"), ("1", "1"):
    create_connection(("192.0.2." + target, 64738), source_address=("192.0.2." + source, 0))`;

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async () => {
  await using machine = await InspectedHost.make();
  const look = () => machine.call("readTraffic", ["shop.service"], ADDRESS);
  await machine.sh(PREPARE, SERVER);
  await until("it listens", 120, async () => (await look()).sockets.length === 10);

  const outline = { ...outlineUnit("shop"), address: ADDRESS };
  const { requirements } = await machine.call("survey", outline, NOTHING_OBSERVED);
  assert.deepEqual(
    requirements.filter(isFinding).filter(({ key }) => /^(port:|replies:|closed:tcp)/.test(key))
      .map(({ kind, key }) => `${kind} ${key}`),
    [
      "note closed:tcp/64738",
      "unreplicated port:udp/5",
      "doubt port:udp/7",
      "unreplicated replies:udp/1",
      "unreplicated replies:udp/3",
      "doubt replies:udp/6",
    ],
  );

  await machine.sh('systemctl kill -s STOP shop; python3 -c "$1"', CLIENTS);
  await until("it is stopped", 120, async () => (await look()).stopped.length === 1);
  const { sockets, stopped, directClients, cpuTime, isHeldUp } = await look();
  const { queued, pids } = sockets.find(({ protocol }) => protocol === "tcp") ?? assert.fail();
  assert.deepEqual([queued, pids, directClients, isHeldUp], [3, stopped, ["192.0.2.7"], false]);
  assert.match(cpuTime ?? "", /^\d+$/);
});
