/**
 * `ha restart`, `ha reload` and `ha logs` against real programs, always given on a node that does
 * not run the resource.
 *
 * @module
 */
import assert from "node:assert/strict";
import { IMAGE } from "../../support/container_engine.ts";
import { pause } from "../../support/local_cluster.ts";
import type { SystemdHost } from "../../support/systemd_host.ts";
import { type Site, until } from "./site.ts";

const [UNIT, COMMAND, CONTAINER] = ["systemd:nginx", "exec:proxy", "container:echo"];
const [AGENT, ADDRESS, GROUP] = ["ocf:dummy", "ip:site", "group:site"];
const ALL = [ADDRESS, UNIT, COMMAND, CONTAINER, AGENT];
const LIMIT_MS = 240_000;
const NGINX = "nginx -e stderr -c /etc/proxy.conf";

/** Debian's own nginx listens on port 80, and this one on port 81. */
export const CONTROL_INSTALL = `
cat > /etc/proxy.conf <<'END'
daemon off; pid /run/proxy.pid; error_log stderr notice; events {}
http { access_log off; server { listen 81; return 200 first; } }
END
cat > /srv/echo.sh <<'END'
trap 'echo got HUP' HUP
trap 'echo leaves; exit 0' TERM
printf '\\033[31mred\\033[0m \\033]0;title\\007\\n' >&2
read -r id < /proc/sys/kernel/random/uuid; echo "run $id"
while :; do sleep 1000 & wait; done
END`;

export const CONTROL_STEPS: readonly (readonly [string, (site: Site) => Promise<void>])[] = [
  ["nginx, a container and an agent run on the active host", define],
  ["a unit reloads, reports its own error, and shows its journal", ofUnit],
  ["a command reloads by a command and by a signal", ofCommand],
  ["an agent reloads, and an address says what to do instead", ofOthers],
  ["a group restarts in order, and nothing counts as failed", ofGroup],
  ["the log of a container is followed through a restart and a move", ofContainer],
  ["a restart that fails gives the service's error", ofBroken],
];

async function write(host: SystemdHost, path: string, text: string): Promise<void> {
  await host.must("sh", "-ec", 'printf %s "$2" | pentad config set "$1" -', "sh", path, text);
}

function untilOn(host: SystemdHost, ids: readonly string[], node: string) {
  return until(
    host,
    `they run on ${node}`,
    ({ resources }) =>
      ids.filter((id) =>
        !resources.some((each) => each.id === id && each.state === "started" && each.node === node)
      ),
  );
}

async function define({ voter, network, images: [image = ""] }: Site): Promise<void> {
  const members = `\tresources ${ADDRESS},${UNIT}\n`;
  await write(
    voter,
    "ha/rules.cfg",
    `node-affinity: pair\n\tresources ${ALL}\n\tnodes nodeA:2,nodeB:1\n\tstrict 1\n\n` +
      `resource-affinity: group-site\n${members}\taffinity positive\n\n` +
      `ordering: group-site-order\n${members}\tstrict 1\n`,
  );
  const sections = {
    [ADDRESS]: [`address ${network.address(150)}/24`],
    [UNIT]: [],
    [COMMAND]: [`command ${NGINX}`, "monitor busybox wget -qO /dev/null http://127.0.0.1:81/"],
    [CONTAINER]: [
      `image ${IMAGE}@sha256:${image}`,
      "volumes /srv/echo.sh:/echo.sh",
      "command sh /echo.sh",
      "reload HUP",
      "failback 0",
    ],
    [AGENT]: ["agent heartbeat:Dummy"],
  };
  const text = Object.entries(sections).map(([id, lines]) =>
    [id.replace(":", ": "), ...lines, "max_restart 0"].join("\n\t") + "\n"
  );
  await write(voter, "ha/resources.cfg", text.join("\n"));
  await untilOn(voter, ALL, "nodeA");
}

/** Runs a command that must fail with this code; returns its error. */
async function refused(host: SystemdHost, code: string, ...words: string[]): Promise<string> {
  const { code: exit, err } = await host.run("pentad", "ha", ...words);
  assert.ok(exit !== 0 && err.includes(code), `${words.join(" ")}: ${exit} ${err}`);
  return err;
}

function mainPid(host: SystemdHost): Promise<string> {
  return host.must("systemctl", "show", "--value", "-p", "MainPID", "nginx");
}

async function untilServed({ active }: Site, port: number, text: string): Promise<void> {
  const get = ["busybox", "wget", "-qO-", `http://127.0.0.1:${port}/`];
  for (const end = performance.now() + LIMIT_MS; (await active.run(...get)).out !== text;) {
    assert.ok(performance.now() < end, `port ${port} does not serve "${text}"`);
    await pause(200);
  }
}

async function ofUnit(site: Site): Promise<void> {
  const { active, voter } = site;
  const pid = await mainPid(active);
  const configure = (text: string) =>
    active.must("sh", "-c", 'echo "$1" > /etc/nginx/conf.d/new.conf', "sh", text);
  await configure("server { lisen 82; }");
  const error = await refused(voter, "ha.reload-failed", "reload", UNIT);
  assert.match(error, /unknown directive "lisen" in \/etc\/nginx\/conf.d\/new.conf/);
  await configure("server { listen 82; return 200 new; }");
  const { err } = await voter.run("pentad", "ha", "reload", GROUP);
  assert.match(err, /"systemd:nginx" was reloaded on nodeA\n"ip:site" was not reloaded/);
  await untilServed(site, 82, "new");
  assert.equal(await mainPid(active), pid);
  assert.match(await voter.must("pentad", "ha", "logs", GROUP), /Started nginx[^]*"lisen"/);
  assert.doesNotMatch(await voter.must("pentad", "events"), /lisen/);
}

async function ofCommand(site: Site): Promise<void> {
  const { active, voter } = site;
  const edit = (script: string) => active.must("sed", "-i", script, "/etc/proxy.conf");
  assert.match(await refused(voter, "ha.no-reload", "reload", COMMAND), /--reload HUP/);
  await refused(voter, "ha.bad-resource", "set", COMMAND, "--reload", "KILL");
  await active.must("pentad", "ha", "set", COMMAND, "--reload", `${NGINX} -s reload`);
  await edit("s/listen/lisen/");
  assert.match(await refused(voter, "ha.reload-failed", "reload", COMMAND), /directive "lisen"/);
  await active.must("pentad", "ha", "set", COMMAND, "--reload", "HUP");
  await edit("s/lisen/listen/; s/first/second/");
  await voter.must("pentad", "ha", "reload", COMMAND);
  await untilServed(site, 81, "second");
  assert.match(await voter.must("pentad", "ha", "logs", COMMAND), /signal 1 \(SIGHUP\) received/);
  assert.doesNotMatch(await voter.must("pentad", "ha", "logs", COMMAND, "-n", "1"), /\n/);
}

async function ofOthers({ voter }: Site): Promise<void> {
  await voter.must("pentad", "ha", "reload", AGENT);
  assert.match(await refused(voter, "ha.no-reload", "reload", ADDRESS), /pentad ha restart/);
  assert.match(await refused(voter, "ha.no-logs", "logs", ADDRESS), /pentad ha log\n/);
}

async function ofGroup({ active, voter }: Site): Promise<void> {
  const pid = await mainPid(active);
  await voter.must("pentad", "ha", "restart", GROUP);
  assert.match(await voter.must("pentad", "ha", "log", UNIT), /\tha restart group:site\t/);
  assert.ok(!["0", pid].includes(await mainPid(active)));
  const events = await active.must("pentad", "events", "--stream", "ha");
  const order = [...events.matchAll(/ ((?:ip-site|systemd-nginx) started)/g)].map(([, it]) => it);
  assert.deepEqual(order.slice(2), ["ip-site started", "systemd-nginx started"]);
  const { resources } = await untilOn(voter, ALL, "nodeA");
  assert.deepEqual(resources.filter(({ restarts }) => restarts !== undefined), []);
}

async function ofContainer({ voter }: Site): Promise<void> {
  const follow = `exec pentad ha logs -f ${CONTAINER} > /run/followed 2>&1`;
  await voter.must("systemd-run", "--unit", "follower", "sh", "-c", follow);
  const shows = async (pattern: RegExp) => {
    for (const end = performance.now() + LIMIT_MS;; await pause(300)) {
      const { out } = await voter.run("cat", "/run/followed");
      if (pattern.test(out)) return out;
      assert.ok(performance.now() < end, `${pattern} is not in:\n${out}`);
    }
  };
  await shows(/^run /m);
  await voter.must("pentad", "ha", "reload", CONTAINER);
  await shows(/^got HUP$/m);
  await voter.must("pentad", "ha", "restart", CONTAINER);
  await shows(/^run [^]*^run /m);
  await voter.must("pentad", "ha", "relocate", CONTAINER, "nodeB");
  const text = await shows(/has moved from nodeA to nodeB[^]*^run /m);
  await voter.must("systemctl", "stop", "follower");
  const runs = text.match(/^run .*/gm) ?? [];
  assert.deepEqual([runs.length, new Set(runs).size], [3, 3], text);
  assert.ok(text.includes("red \\x1b]0;title\\x07\n"), text);
  assert.ok((await voter.must("pentad", "ha", "logs", CONTAINER)).includes(runs[2] ?? "?"));
}

/** Ends with no resources, as it found the cluster. */
async function ofBroken({ active, standby, voter }: Site): Promise<void> {
  await active.must("pentad", "ha", "set", COMMAND, "--max-restart", "9");
  await active.must("sed", "-i", "s/listen/lisen/", "/etc/proxy.conf");
  assert.match(await refused(voter, "ha.restart-failed", "restart", COMMAND), /directive "lisen"/);
  for (const file of ["rules", "resources"]) await write(voter, `ha/${file}.cfg`, "# none\n");
  await until(voter, "nothing is left", async ({ resources }) => [
    ...resources.map(({ id }) => id),
    ...(await Promise.all(
      [active, standby].map((host) => host.run("pgrep", "-af", "logs --follow")),
    ))
      .flatMap(({ out }) => out === "" ? [] : [out]),
  ]);
}
