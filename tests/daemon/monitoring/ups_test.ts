/** The manual's recipe for NUT, with the real upsmon and upsd, and NUT's dummy UPS. */
import assert from "node:assert/strict";
import { shellWord } from "../../../mod/base/text/shell_word.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";
import { pentad } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";

const NUT = "/lib/nut";
const LIMIT_MS = 90_000;

function exists(path: string): Promise<boolean> {
  return Deno.stat(path).then(() => true, () => false);
}

async function nutMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "needs root";
  const found = await Promise.all(["upsmon", "upsd"].map((name) => exists(`${NUT}/${name}`)));
  return found.includes(false) ? "needs the packages nut-client and nut-server" : null;
}

async function appears(path: string): Promise<void> {
  for (const end = Date.now() + LIMIT_MS; !await exists(path); await pause(100)) {
    assert.ok(Date.now() < end, `${path} never appeared`);
  }
}

function recipe(): string {
  const manual = Deno.readTextFileSync(
    new URL("../../../docs/reference/operations.md", import.meta.url),
  );
  const [lines = ""] = /^RUN_AS_USER root\n[^`]+/m.exec(manual) ?? [];
  // Only a program that is found through PATH can be replaced, and the real one stops this host.
  assert.match(lines, /^SHUTDOWNCMD [^/]+$/m);
  return lines;
}

/** Writes NUT's configuration, and the programs that upsmon finds in its PATH. */
function configure(folder: string, node: LocalNode): void {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  const command = [...pentad(), "--socket", node.socket].map(shellWord).join(" ");
  const files = {
    "ups.conf": "pollinterval = 1\n[ups]\ndriver = dummy-ups\nport = ups.seq\n",
    "upsd.conf": `LISTEN 127.0.0.1 ${port}\n`,
    "upsd.users": "[monitor]\npassword = example\nupsmon primary\n",
    "upsmon.conf": `MONITOR ups@127.0.0.1:${port} 1 monitor example primary\n` +
      `POLLFREQ 1\nPOLLFREQALERT 1\nFINALDELAY 0\n${recipe()}`,
    pentad: `#!/bin/sh\nexec ${command} "$@"\n`,
    wall: "#!/bin/sh\ncat >/dev/null\n",
    shutdown: `#!/bin/sh\npentad status --json >${folder}/last; mv ${folder}/last ${folder}/off\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(`${folder}/${name}`, text, { mode: 0o700 });
  }
}

/** Runs NUT in namespaces that keep its pid files off the host, and end all its processes with it. */
function startNut(folder: string): Deno.ChildProcess {
  const script = `[ ! -d /run/nut ] || mount -t tmpfs nut /run/nut || exit
    ${NUT}/dummy-ups -u root -a ups && ${NUT}/upsd -u root && ${NUT}/upsmon -F; sleep infinity`;
  return new Deno.Command("unshare", {
    args: ["--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-c", script],
    env: { PATH: `${folder}:/usr/bin:/bin`, NUT_CONFPATH: folder, NUT_STATEPATH: folder },
    stdin: "null",
    stdout: "null",
    stderr: "null",
  }).spawn();
}

Deno.test("upsmon reports each change of power, and services stop before the host does", {
  ignore: isSkipped("NUT's upsmon", await nutMissing()),
}, async () => {
  const names = ["nodeA"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process", direct: true });
  const folder = Deno.makeTempDirSync({ prefix: "pentad-nut-" });
  const power = (status: string) => {
    Deno.writeTextFileSync(`${folder}/next`, `ups.status: ${status}\n`);
    Deno.renameSync(`${folder}/next`, `${folder}/ups.seq`);
  };
  let nut: Deno.ChildProcess | null = null;
  try {
    await cluster.form("standard");
    const node = cluster.node(0);
    const shows = (battery: string | undefined) =>
      node.until(`battery: ${battery}`, ({ nodes }) => nodes[0]?.battery === battery, LIMIT_MS);
    await node.run("ha", "add", "exec:web", "--command", "sleep 1000");
    await node.until("it runs", ({ resources }) => resources[0]?.state === "started", LIMIT_MS);
    configure(folder, node);
    power("OB");
    nut = startNut(folder);
    await shows("battery");
    power("OL");
    await shows(undefined);
    power("OB");
    await shows("battery");
    power("OB LB");
    await appears(`${folder}/off`);
    const { nodes, resources } = JSON.parse(Deno.readTextFileSync(`${folder}/off`));
    assert.deepEqual([nodes[0].battery, resources[0].state], ["low", "stopped"]);
  } finally {
    nut?.kill("SIGKILL");
    await nut?.status;
    await cluster.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
