/** What can happen during an update. Each case must end with both hosts updated. @module */
import assert from "node:assert/strict";
import type { Round, Stage } from "../../../mod/operations/update/round.ts";
import { STAGES } from "../../../mod/operations/update/round.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { COMMAND_LIMIT_S, findPeer, finishAll, type Node, NODES } from "../bed/bed.ts";
import type { Site } from "./site.ts";

/** Both servers have it mapped. */
const LIBRARY = "zlib1g";
const ASK_FOR_REBOOT = "hook postinst 'touch /run/reboot-required'";
const MANUAL = Deno.readTextFileSync(new URL("../../../docs/updates.md", import.meta.url));
const [PLAN = "", UPDATE = "", COMPARE = "", OWN_COMMAND = ""] = MANUAL.matchAll(
  /^```sh\n(.*?)\n```/gms,
)
  .map(([, block]) => block);

async function countStarts({ bed }: Site, node: Node): Promise<number> {
  return Number(await bed.rack.must(node, "journalctl -u nginx | grep -c ' Started ' || :"));
}

async function updateServers(site: Site): Promise<void> {
  const { active, standby, bed: { rack } } = site;
  await site.publish("nginx");
  await site.publish("nginx-common", "echo '# new' >> etc/nginx/mime.types");
  await site.publish("postgresql-17");
  const marks = await rack.must(active, "apt-mark showauto");
  const [here, there] = [await countStarts(site, active), await countStarts(site, standby)];
  assert.equal((await site.run(PLAN)).code, 10);
  const { code, out } = await site.run(UPDATE);
  assert.equal(code, 0);
  assert.match(out, /new versions of \/etc\/nginx\/mime.types,/);
  await site.expectServing(standby);
  assert.match(await rack.must(standby, `${COMPARE} || :`), /^\+# new$/m);
  assert.deepEqual([await countStarts(site, active), await countStarts(site, standby)], [
    here,
    there + 1,
  ]);
  assert.deepEqual(site.reboots, []);
  assert.equal(await rack.must(active, "apt-mark showauto"), marks);
  assert.equal((await site.run(PLAN)).code, 0);
}

async function rebootBoth(site: Site): Promise<void> {
  await site.publish(LIBRARY, ASK_FOR_REBOOT);
  assert.match((await site.run(OWN_COMMAND)).out, /this host reboots, and the cluster goes on/);
  assert.deepEqual(site.reboots, [site.standby, site.active]);
  await site.expectServing(site.standby);
}

async function updateSpread(site: Site): Promise<void> {
  await site.moveNginx(site.standby);
  // A new kernel comes in this way too.
  await site.publish("wireguard-tools");
  await site.publish(LIBRARY, "sed -i '/^Depends/s/$/, wireguard-tools/' DEBIAN/control");
  await site.update();
  assert.equal(await site.bed.findActive("nginx"), site.standby);
  assert.equal(await site.bed.findActive("postgresql"), site.active);
}

/** The first release of a package stops the update, and the next one mends that. */
async function mend(site: Site, name: string, edit: string, why: RegExp): Promise<void> {
  await site.publish(name, edit);
  const before = await site.listInstalled(site.active);
  assert.match(await site.update(1), why);
  assert.equal(await site.listInstalled(site.active), before);
  assert.deepEqual(site.reboots, []);
  await site.expectServing(site.active);
  await site.publish(name);
  await site.update();
}

/** No new package comes: the administrator repairs the updated host. */
async function mendByHand(site: Site): Promise<void> {
  const { active, standby, bed: { rack } } = site;
  const check = 'ExecStartPre=/bin/sh -c "! ls /etc/broken"';
  await rack.must(standby, "touch /etc/broken");
  await site.publish("nginx");
  await site.publish(
    "nginx-common",
    `sed -i '/^.Service/a ${check}' usr/lib/systemd/system/nginx.service`,
  );
  assert.match(await site.update(1), /systemd:nginx fails/);
  await site.expectServing(active);
  await rack.must(standby, "rm /etc/broken");
  assert.match(await site.update(), /take it as repaired for group:nginx/);
}

async function refuseTypo(site: Site): Promise<void> {
  const { active, bed: { rack } } = site;
  await site.publish(LIBRARY);
  await rack.must(active, "echo 'gzpi on;' > /etc/nginx/conf.d/typo.conf");
  assert.match(await site.update(1), /nginx.service would not start again: .*gzpi/s);
  assert.deepEqual(site.takeDisturbed(), []);
  await rack.must(active, "rm /etc/nginx/conf.d/typo.conf");
  await site.update();
}

async function holdLock(site: Site): Promise<void> {
  const { standby, bed: { rack } } = site;
  await site.publish(LIBRARY);
  await rack.must(
    standby,
    `systemd-run -q --unit holder -p Type=forking -p GuessMainPID=no python3 -c "if 1:
      import fcntl, os, signal
      locked, tell = os.pipe()
      if os.fork(): os.read(locked, 1); exit()
      fcntl.lockf(os.open('/var/lib/dpkg/lock-frontend', os.O_RDWR), fcntl.LOCK_EX)
      os.write(tell, b'1'); signal.pause()"`,
  );
  const waiting = until("apt waits for the lock", COMMAND_LIMIT_S, async () => {
    return (await rack.run(standby, "grep 'held by process' /var/log/pentad-update.log")).code ===
      0;
  });
  await finishAll([
    site.update(),
    waiting.finally(() => rack.must(standby, "systemctl stop holder")),
  ]);
}

async function updatePentad(site: Site): Promise<void> {
  const readBoots = async () => (await site.bed.readStatus("nodeA"))?.nodes.map(({ boot }) => boot);
  const before = await readBoots() ?? [];
  await site.publish("pentad");
  assert.match(await site.update(), /all hosts are up to date/);
  assert.equal(new Set([...before, ...await readBoots() ?? []]).size, 4);
}

async function loseStandby(site: Site): Promise<void> {
  await site.publish(LIBRARY, ASK_FOR_REBOOT);
  site.unbootable.add(site.standby);
  assert.match(await site.update(1, "--wait 60"), /has not come back/);
  await site.expectServing(site.active);
  site.unbootable.clear();
  await rejoin(site, site.standby);
  await site.run(UPDATE);
  assert.deepEqual(site.reboots, [site.standby, site.active]);
}

async function rejoin({ bed }: Site, node: Node): Promise<void> {
  await bed.boot(node);
  await until(`${node} is back`, COMMAND_LIMIT_S, async () => {
    return (await Promise.all(NODES.map((each) => bed.readStatus(each)))).every((status) =>
      status?.config.writable && status.nodes.every(({ state }) => /online|maintenance/.test(state))
    );
  });
}

/** As on Ubuntu, needrestart restarts what it can without asking. */
async function upgradeUnattended(site: Site): Promise<void> {
  const { active, standby, bed } = site;
  const upgrade = async (node: Node, mode: string) =>
    await bed.rack.must(node, `apt-get -qq update; NEEDRESTART_MODE=${mode} unattended-upgrade`);
  await finishAll(NODES.map((node) =>
    bed.rack.must(
      node,
      `apt-get -o Dir::Etc::SourceList=debian.list install -y --no-download --no-install-recommends \\
        unattended-upgrades needrestart
      echo 'Unattended-Upgrade::Origins-Pattern { "o=*"; };' > /etc/apt/apt.conf.d/60all`,
    )
  ));
  await site.publish(LIBRARY);
  await upgrade(active, "l");
  await until("the status names both services", COMMAND_LIMIT_S / 2, async () => {
    const { advice = [] } = await bed.readStatus(active) ?? {};
    return [/nginx.*has replaced/, /postgresql.*has replaced/].every((subject) =>
      advice.some(({ what, fix }) => subject.test(what) && fix.includes("pentad update"))
    );
  });
  for (const name of ["nginx", "nginx-common", "postgresql-17", "libc6"]) await site.publish(name);
  await upgrade(standby, "a");
  await site.expectServing(active);
  assert.deepEqual(site.takeDisturbed(), []);
  await upgrade(active, "a");
  await site.expectServing(active);
  assert.ok(!site.takeDisturbed().includes("postgresql"));
  assert.match(await site.update(), /^1\. \w+: end the replaced code of ocf:postgresql/m);
}

/** Cuts the power of the host whose turn it is, or of the other, as soon as the stage is reached. */
async function cutPower(
  site: Site,
  { turn, victim, stage }: { turn: 0 | 1; victim: "same" | "other"; stage: Stage },
): Promise<void> {
  const { bed, active, standby } = site;
  const host = turn === 0 ? standby : active;
  const node = victim === "same" ? host : findPeer(host);
  // dpkg is to lose its power in the middle of its work.
  const pause = `[ $(hostname) != ${host} ] || [ ! -e /given/pause ] ||
    { sync -f /; rm /given/pause; while [ ! -e /given/resume ]; do sleep 0.2; done; }`;
  await site.publish(
    LIBRARY,
    `hook preinst '${pause}'; ${stage === "reboot" ? ASK_FOR_REBOOT : ":"}`,
  );
  await bed.rack.must(
    "plain",
    `rm -f /given/resume; ${stage === "install" ? "touch /given/pause" : ":"}`,
  );
  const first = bed.rack.run(findPeer(node), UPDATE);
  const reached = await awaitStage(site, host, stage);
  await site.cutPower(node);
  console.log(`${node} has lost its power at "${reached}"`);
  if (stage === "install") await bed.rack.must("plain", "touch /given/resume");
  await until(`${node} is missed`, COMMAND_LIMIT_S, async () => {
    await site.bootRebooting();
    return (await bed.readStatus(findPeer(node)))?.nodes.some(({ state }) => state === "down") ??
      false;
  });
  if (turn === 0 && stage === "install") await site.expectServing(findPeer(node));
  await rejoin(site, node);
  await until("nothing is being undone", COMMAND_LIMIT_S, async () => {
    return (await site.readOperation())?.status !== "undoing";
  });
  await site.run(UPDATE);
  console.log((await first).err);
}

/** A stage may last less than one look, so a later one counts too. Returns its progress. */
async function awaitStage(site: Site, host: Node, wanted: Stage): Promise<string> {
  const rank = (stage: Stage) => Object.keys(STAGES).indexOf(stage);
  let progress = "";
  await until(`the stage ${wanted} of ${host}`, COMMAND_LIMIT_S, async () => {
    await site.bootRebooting();
    const operation = await site.readOperation();
    if (!operation?.state) return operation !== undefined && progress !== "";
    progress = operation.progress;
    const { stage, queue, rolling } = operation.state as Round;
    if (wanted === "install") {
      return (await site.bed.rack.run("plain", "[ -e /given/pause ]")).code > 0;
    }
    if (rank(wanted) <= rank("plan") || rank(wanted) >= rank("spread")) {
      return rank(stage) >= rank(wanted);
    }
    if (rank(stage) <= rank("plan") || (stage === "reboot" && wanted === stage && !rolling)) {
      return false;
    }
    return !queue.includes(host) || (queue[0] === host && rank(stage) >= rank(wanted));
  });
  return progress;
}

/** A cut for each stage: in the first or second turn, of the host whose turn it is or of the other. */
const CUTS = ([
  [0, "same", ["refresh", "survey", "install", "inspect", "reboot", "followers"]],
  [1, "same", ["ready", "move", "check", "install", "release", "catch-up", "spread", "finish"]],
  [0, "other", ["plan", "install"]],
  [1, "other", ["check"]],
] as const).flatMap(([turn, victim, stages]) =>
  stages.map((stage) =>
    [
      `cut-${stage}-${turn + 1}-${victim}`,
      (site: Site) => cutPower(site, { turn, victim, stage }),
    ] as const
  )
);

export const CASES: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  good: updateServers,
  reboot: rebootBoth,
  spread: updateSpread,
  "no-start": (site) => mend(site, "nginx", "cp /bin/false usr/sbin/nginx", /systemd:nginx fails/),
  "wrong-answer": async (site) => {
    await site.bed.rack.must(site.active, "echo shop > /var/www/html/index.html");
    // Debian's own nginx depends on the exact version of nginx-common.
    await site.publish("nginx");
    await mend(
      site,
      "nginx-common",
      "sed -i '/^.Service/a InaccessiblePaths=/var/www/html' usr/lib/systemd/system/nginx.service",
      /port 80 answers "HTTP\/1.1 403", where it usually/,
    );
  },
  "half-way": (site) => mend(site, LIBRARY, "hook postinst 'exit 1'", /dpkg returned an error/),
  "bad-kernel": (site) =>
    mend(site, LIBRARY, "mkdir boot; : > boot/vmlinuz-99", /kernel 99 has no module drbd 8.4/),
  "by-hand": mendByHand,
  typo: refuseTypo,
  lock: holdLock,
  pentad: updatePentad,
  "no-return": loseStandby,
  unattended: upgradeUnattended,
  ...Object.fromEntries(CUTS),
};
