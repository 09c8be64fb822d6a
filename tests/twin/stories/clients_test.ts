/** Services are asked as their clients would, and are restarted when they hang or keep crashing. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { type Bed, COMMAND_LIMIT_S, finishAll, NODES } from "../bed/bed.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import { testStory } from "./story.ts";

const NAMES = ["web", "echo", "mute", "flaky"] as const;
type Name = (typeof NAMES)[number];

/** `echo` serves UDP, and the others HTTP. Files in /run make them misbehave. */
const SERVER = `import os, signal, sys, time
from socket import *
name, port = sys.argv[1], int(sys.argv[2])
def flag(word): return os.path.exists(f"/run/{name}.{word}")
place = (open(f"/run/{name}.host").read().strip() if flag("host") else "", port)
if flag("crash"): time.sleep(4); sys.exit(1)
signal.signal(signal.SIGTERM, lambda *_: flag("stubborn") or os._exit(0))
if name == "echo":
    server = socket(AF_INET, SOCK_DGRAM); server.bind(place)
    while True: server.sendto(*server.recvfrom(99))
server, ignored = create_server(place), []
while True:
    client = server.accept()[0]
    if flag(os.getpid()): ignored.append(client); continue
    try: client.recv(999); client.send(b"HTTP/1.0 200 OK\\r\\n\\r\\n" + (b"shut" if flag("unfit") else b"open"))
    except OSError: pass
    client.close()`;

function findAddress({ rack }: Bed, name: Name): string {
  return rack.spareAddress(NAMES.indexOf(name));
}

function findPort(name: Name): number {
  return 8000 + NAMES.indexOf(name);
}

function scriptClient(name: Name, address: string): string {
  const port = findPort(name);
  return name === "echo"
    ? `bash -c 'exec 3<> /dev/udp/${address}/${port}; echo open >&3; timeout 5 head -n 1 <&3'`
    : `curl -sSm 6 ${address}:${port} | grep open`;
}

async function protect(bed: Bed, name: Name, options = ""): Promise<string> {
  const address = findAddress(bed, name);
  return (await bed.run(
    "nodeA",
    `pentad protect ${name} --address ${address} ${options} --yes 2>&1`,
  )).out;
}

async function readService(bed: Bed, name: Name) {
  return (await bed.readStatus("nodeB"))?.services?.find((each) => each.name === name);
}

function awaitEvent(bed: Bed, pattern: RegExp): Promise<void> {
  return until(`an event says ${pattern}`, COMMAND_LIMIT_S, async () => {
    return pattern.test(await bed.rack.must("nodeA", "sleep 2; journalctl -q -o cat -u pentad"));
  });
}

async function protectAll({ bed }: Scene): Promise<void> {
  const units = NAMES.map((name) =>
    `printf '%s\\n' [Service] Restart=always RestartSec=0 TimeoutStopSec=infinity \\
      'ExecStart=/usr/bin/python3 -I /usr/local/bin/serve ${name} ${findPort(name)}' \\
      [Install] WantedBy=multi-user.target > /etc/systemd/system/${name}.service`
  );
  const install = `printf %s '${SERVER}' > /usr/local/bin/serve\n${units.join("\n")}`;
  await finishAll(NODES.map((node) => bed.shell(node, install)));
  await bed.shell("nodeA", `systemctl enable --now ${NAMES.join(" ")}`);
  for (const name of NAMES) {
    await bed.expectTrue("client", scriptClient(name, bed.rack.address("nodeA")));
  }

  const said = await protect(bed, "web");
  assert.match(said, /clients use nodeA's own address.*\n.*never answered[^]*survives/);
  assert.match(await protect(bed, "echo"), /NOT protected: any replies from its UDP port/);
  await assert.rejects(bed.shell("client", scriptClient("echo", findAddress(bed, "echo"))));
  const bind = `echo ${findAddress(bed, "echo")} > /run/echo.host; systemctl try-restart echo`;
  await finishAll(NODES.map((node) => bed.shell(node, bind)));

  const check = `--check '${scriptClient("mute", "$PENTAD_ADDRESS")}'`;
  assert.match(await protect(bed, "mute", check), /survives/);
  assert.match(await protect(bed, "flaky"), /survives/);
  await bed.expectQuiet("nodeB");
}

async function prove({ bed }: Scene): Promise<void> {
  assert.match(await protect(bed, "echo", "--prove"), /nothing shows that a client gets an answer/);
  assert.deepEqual(Object.keys((await readService(bed, "mute"))?.answered_at ?? {}), ["nodeA"]);

  await bed.shell("nodeB", "touch /run/mute.unfit");
  assert.match(
    await protect(bed, "mute", "--prove"),
    /on nodeB, its check fails: it exited with 1/,
  );
  await bed.shell("nodeB", "rm /run/mute.unfit");
  await until("its check passes at home", COMMAND_LIMIT_S, async () => {
    return (await readService(bed, "mute"))?.findings.every(({ key }) => key !== "check") ?? false;
  });
  assert.match(await protect(bed, "mute", "--prove"), /on nodeB, .*its check passes[^]*survives/);
  assert.deepEqual(Object.keys((await readService(bed, "mute"))?.answered_at ?? {}), NODES);
}

async function misbehave({ bed }: Scene): Promise<void> {
  await bed.shell(
    "nodeA",
    `touch /run/flaky.crash /run/echo.stubborn /run/mute.$(systemctl show -P MainPID mute)
    systemctl kill -s STOP web echo; systemctl kill -s KILL flaky`,
  );
  await assert.rejects(bed.shell("client", scriptClient("echo", findAddress(bed, "echo"))));
  await assert.rejects(bed.shell("client", scriptClient("web", bed.rack.address("nodeA"))));

  await awaitEvent(bed, /systemd.flaky.*keeps crashing/);
  await bed.expectWarning("nodeB", /flaky: .*keeps crashing/);
  await bed.shell("nodeA", "rm /run/flaky.crash");
  await awaitEvent(bed, /systemd.web.*waiting at TCP port 8000/);
  await awaitEvent(bed, /systemd.echo.*waiting at UDP port 8001/);
  await awaitEvent(bed, /systemd.mute.*its check gets no answer/);
  for (const name of NAMES) {
    await bed.expectTrue("client", scriptClient(name, findAddress(bed, name)));
  }

  await bed.shell("nodeA", "rm /run/echo.stubborn");
  await bed.expectQuiet("nodeB");
  const { findings = [], direct_clients, inspected_by = [] } = await readService(bed, "web") ?? {};
  assert.ok(findings.some(({ what }) => what.startsWith("it was restarted")));
  assert.deepEqual([direct_clients, inspected_by[0]], [[bed.rack.address("client")], "nodeA"]);
}

async function unprotect({ bed }: Scene): Promise<void> {
  await assert.rejects(bed.shell("nodeA", "pentad unprotect echo --yes"), /8001 .*which goes away/);
  await bed.shell(
    "nodeA",
    "rm /run/echo.host; systemctl restart echo; pentad unprotect echo --yes",
  );
  await bed.shell("client", scriptClient("echo", bed.rack.address("nodeA")));
  assert.match(await bed.shell("nodeB", "pentad unprotect mute --yes"), /its check passes/);
}

testStory("a service is judged by what its clients get", {
  services: [],
  bed: { differences: [] },
  procedures: {
    "protect-all": { run: protectAll },
    "prove": { run: prove },
    "misbehave": { run: misbehave },
    "unprotect-some": { run: unprotect },
  },
  steps: ["protect-all", "prove", "misbehave", "unprotect-some"],
});
