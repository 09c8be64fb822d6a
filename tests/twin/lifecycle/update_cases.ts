/**
 * What can happen during an update. Each row ends with both nodes and the plain server updated, and
 * the oracle then compares them. A release that is meant to fail never reaches the plain server.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { StoredOperation } from "../../../mod/operations/journal.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { APT, prints, sees } from "../actions/action.ts";
import { type Bed, COMMAND_LIMIT_S, finishAll, type Node, NODES } from "../bed/bed.ts";
import { FAULTS, gather } from "../faults.ts";
import type { Procedure, Scene } from "./procedure.ts";
import { APT_UPGRADE, probeVersions, publishNextVersions, updatePlain } from "./update.ts";

/** All servers have it mapped, and it is none of their own packages. */
export const LIBRARY = "zlib1g";
export const ASK_FOR_REBOOT =
  "hook postinst '[ $(hostname) = plain ] || touch /run/reboot-required'";
const MANUAL = Deno.readTextFileSync(new URL("../../../docs/updates.md", import.meta.url));
const [PLAN = "", UPDATE = ""] = MANUAL.matchAll(/^```sh\n(.*?)\n```/gms).map(([, block]) => block);
const OWN_COMMAND = shellBlocks("updates.md", "Your own command").join("").trim();
const NGINX_UNIT = "usr/lib/systemd/system/nginx.service";

/** Returns the open update; null if there is none, and undefined if no node answers. */
export async function readOpenUpdate(bed: Bed): Promise<StoredOperation | null | undefined> {
  for (const node of NODES) {
    const read = <Value>(name: string) =>
      bed.readApi<Value>(node, `/v1/config/ha/operations/${name}`);
    const index = await read<{ open: string[] }>("index");
    if (index === null) continue;
    const open = await Promise.all(index.open.map((id) => read<StoredOperation>(id)));
    if (!open.includes(null)) return open.find((each) => each?.kind === "update") ?? null;
  }
  return undefined;
}

/** Completes the reboots that hosts have begun, and returns those hosts. `broken` stays off. */
export async function completeReboots(bed: Bed, broken?: Node): Promise<Node[]> {
  const ended = bed.liveNodes.filter((node) => bed.rack.host(node).hasEnded);
  for (const node of ended) {
    await bed.cutPower(node);
    if (node !== broken) await bed.boot(node);
  }
  return ended;
}

/** Runs an update until its operation has ended, and expects an exit code. */
export async function runUpdate(
  { bed, active, observer }: Scene,
  { command = UPDATE, exit = 0, broken }: { command?: string; exit?: number; broken?: Node } = {},
): Promise<{ readonly out: string; readonly reboots: readonly Node[] }> {
  const reboots: Node[] = [];
  let hasEnded = false;
  const ran = bed.run(active, `exec 2>&1; ${command}`, 3 * COMMAND_LIMIT_S).finally(() =>
    hasEnded = true
  );
  await until(`the end of ${command}`, 4 * COMMAND_LIMIT_S, async () => {
    reboots.push(...await completeReboots(bed, broken));
    return hasEnded && await readOpenUpdate(bed) === null;
  });

  const { code, out } = await ran;
  observer.say(`  ${command}\n${out}`);
  assert.equal(code, exit, out);
  return { out, reboots };
}

/** Boots a node, and waits until both take part again. */
export async function rejoin(bed: Bed, node: Node): Promise<void> {
  await bed.boot(node);
  await until(`${node} is back`, COMMAND_LIMIT_S, async () => {
    return (await Promise.all(NODES.map((each) => bed.readStatus(each)))).every((status) =>
      status?.config.writable && status.nodes.every(({ state }) => /online|maintenance/.test(state))
    );
  });
}

/** Makes a row that begins with all services on one node, and ends with nothing left to install. */
export function defineUpdateCase(work: (scene: Scene) => Promise<unknown>): Procedure {
  return {
    endsCaveats: true,
    async run(scene) {
      await gather(scene);
      await work(scene);
      await updatePlain(scene);
      for (const node of NODES) {
        assert.doesNotMatch(
          await scene.bed.shell(node, "apt-get -s dist-upgrade"),
          /^(Inst|Conf)/m,
        );
      }
    },
  };
}

/** Makes a row whose `work` installs the next version of each service. */
export function defineNextVersionCase(work: (scene: Scene) => Promise<unknown>): Procedure {
  return defineUpdateCase(async (scene) => {
    await work(scene);
    await updatePlain(scene);
    await probeVersions(scene);
  });
}

function expectServing({ twins }: Scene): Promise<void> {
  return finishAll(twins.map((twin) => twin.expectServing("after the update has stopped")));
}

/** The backup ends only when the update is seen to wait for it. */
async function updateDuringJob(scene: Scene): Promise<void> {
  const { bed, active } = scene;
  const job = "touch /run/began; until [ -e /run/go ]; do sleep 1; done; touch /run/ended";
  const month = (new Date().getMonth() + 6) % 12 + 1;
  for (const node of NODES) {
    await bed.shell(
      node,
      `mkdir -p /etc/cron.d; echo '0 3 1 ${month} * root ${job}' > /etc/cron.d/slow`,
    );
  }
  await bed.shell(
    active,
    "pentad protect nginx --job /etc/cron.d/slow --yes; systemd-run pentad job run slow",
  );
  await bed.expectTrue(active, "[ -e /run/began ]");

  await publishNextVersions(scene);
  const marks = await bed.shell(active, "apt-mark showauto");
  assert.match(
    (await runUpdate(scene, { command: PLAN, exit: 10 })).out,
    /the job slow is running/,
  );
  const waiting = bed.expectTrue(
    active,
    "pentad --json operation list | grep 'slow is still running'",
  );
  await finishAll([runUpdate(scene), waiting.finally(() => bed.shell(active, "touch /run/go"))]);

  assert.equal(await bed.shell(active, "[ -e /run/ended ]; apt-mark showauto"), marks);
  await runUpdate(scene, { command: PLAN });
}

/** Its script is strict, and changes a table each time that it runs. */
async function updateApplication(scene: Scene): Promise<void> {
  const { bed, twins } = scene;
  const name = "wireguard-tools";
  const clients: Record<string, string> = {
    postgresql: "runuser -u postgres -- psql shop -c",
    mariadb: "mariadb shop -e",
  };
  const databases = twins.filter(({ service }) => service in clients);
  const lines = databases.map(({ service }) =>
    `${clients[service]} 'insert into conversions select count(*) from conversions'`
  );
  await finishAll([...NODES, "plain"].map((host) => bed.shell(host, `${APT} ${name}`)));

  // Only the first release hides from the survey that it uses the databases.
  for (const _ of ["first", "second"]) {
    await bed.repository.publish(name, `hook postinst "set -e; ${lines.join("; ")}"`);
    await finishAll([runUpdate(scene), updatePlain(scene)]);
  }
  for (const twin of databases) {
    await twin.addProbes("application", [sees("select count(*) from conversions")]);
  }
}

/** Each host gets the packages from apt while it is the standby. */
async function repairSkipped(scene: Scene): Promise<void> {
  const { bed, twins, active, standby } = scene;
  const changes = {
    nginx: { name: "nginx-common", line: "# mended", file: "etc/nginx/scgi_params" },
    mariadb: {
      name: "mariadb-common",
      line: "[mariadbd]\nlocal_infile = 0",
      file: "etc/mysql/mariadb.cnf",
    },
  };
  const conversion = "convert 'cd /var/www/html/ledger && echo $2 >> ../formats'";
  for (const { name, line, file } of Object.values(changes)) {
    await bed.repository.publish(
      name,
      `echo '${line}' >> ${file}; ${name === "nginx-common" ? conversion : ":"}`,
    );
  }
  await bed.repository.publish("nginx");
  await bed.shell(standby, APT_UPGRADE);
  await bed.expectTrue(standby, "! grep local_infile /etc/mysql/mariadb.cnf");
  await bed.shell(active, `pentad ha restart ocf:mariadb --node ${standby}`);
  await FAULTS.move?.run(scene);
  await bed.shell(active, APT_UPGRADE);

  await bed.expectWarning(active, /nginx-common .* has not reached \/etc\/nginx\/scgi_params$/);
  const fix = await bed.expectWarning(
    active,
    /mariadb-common .* has not reached \/etc\/mysql\/mariadb.cnf/,
  );
  await finishAll([
    runUpdate(scene, { command: `${/pentad [^;]*/.exec(fix)} --yes` }),
    updatePlain(scene),
  ]);
  for (const twin of twins) {
    if (twin.service === "mariadb") {
      await twin.plain.control("restart");
      await twin.addProbes("skipped", [sees("select @@local_infile")]);
    }
    if (twin.service === "nginx") {
      await twin.addProbes("skipped", [sees("GET /formats"), prints("cat /etc/nginx/scgi_params")]);
    }
  }
}

/** One release of nginx fails beside the data, so the old code must serve until the next one. */
async function mendService(
  scene: Scene,
  edits: Readonly<Record<string, string>>,
  why: RegExp,
): Promise<void> {
  const { bed, standby } = scene;
  for (const name of ["nginx", "nginx-common"]) await bed.repository.publish(name, edits[name]);
  const { out } = await runUpdate(scene, { exit: 1 });
  assert.match(out, why);
  assert.match(out, /has its files from before in/);
  await expectServing(scene);
  assert.equal(await bed.findActive("nginx"), standby);

  await publishNextVersions({
    ...scene,
    twins: scene.twins.filter(({ service }) => service === "nginx"),
  });
  await runUpdate(scene);
}

/** A release fills a new state directory, which nginx never opens, and a library calls for a move. */
async function addStateDirectory(scene: Scene): Promise<void> {
  const { bed, active, standby } = scene;
  await bed.repository.publish(
    "nginx",
    `stamp usr/sbin/nginx; mkdir -p ${NGINX_UNIT}.d
    printf '%s\\n' [Service] StateDirectory=orders > ${NGINX_UNIT}.d/state.conf
    hook postinst 'systemctl daemon-reload; mkdir -p /var/lib/orders
      hostname > /var/lib/orders/origin'`,
  );
  await bed.repository.publish(LIBRARY);
  const { out } = await runUpdate(scene, { exit: 1 });
  const [, remedy] = /nginx is not moved: it uses \/var\/lib\/orders,.*?; run ([^;]+)/
    .exec(out.replace(/\s+/g, " ")) ?? assert.fail(out);
  assert.equal(await bed.findActive("nginx"), active);

  const plan = await bed.shell(active, `${remedy} --yes 2>&1`);
  assert.match(plan, /has files of its own in \/var\/lib\/orders/);
  await runUpdate(scene);
  assert.equal((await bed.shell(standby, "cat /var/lib/orders/origin")).trim(), active);
}

/** One release of a library stops the update on the standby, and the next one mends that. */
async function mendLibrary(scene: Scene, edit: string, why: RegExp): Promise<void> {
  const { bed, active } = scene;
  await bed.repository.publish(LIBRARY, edit);
  const before = await bed.shell(active, "dpkg -l");
  const { out, reboots } = await runUpdate(scene, { exit: 1 });
  assert.match(out, why);
  assert.deepEqual([reboots, await bed.shell(active, "dpkg -l")], [[], before]);
  await bed.expectAllOn(active);

  await bed.repository.publish(LIBRARY);
  await runUpdate(scene);
}

/** No new package comes: the administrator repairs the updated host. */
async function mendByHand(scene: Scene): Promise<void> {
  const { bed, active } = scene;
  await publishNextVersions(scene);
  // Unlike the shell's test, /usr/bin/test would load a locale that only one of the hosts has.
  await bed.repository.publish(
    "nginx",
    `stamp usr/sbin/nginx; mkdir -p ${NGINX_UNIT}.d
    printf '%s\\n' [Service] 'ExecStartPre=sh -c "test ! -e /run/broken"' > ${NGINX_UNIT}.d/check.conf
    hook postinst 'systemctl daemon-reload'`,
  );
  await bed.shell(active, "touch /run/broken");
  assert.match((await runUpdate(scene, { exit: 1 })).out, /systemd:nginx fails/);
  await expectServing(scene);

  await bed.shell(active, "rm /run/broken");
  await runUpdate(scene);
}

async function updateSpread(scene: Scene): Promise<void> {
  const { bed, twins, active, standby } = scene;
  await bed.shell(active, `pentad ha relocate group:nginx ${standby} --wait ${COMMAND_LIMIT_S}`);
  await publishNextVersions(scene);
  // A new kernel comes as a new dependency too.
  await bed.repository.publish(LIBRARY, "sed -i '/^Depends/s/$/, wireguard-tools/' DEBIAN/control");
  await runUpdate(scene);
  for (const { service } of twins) {
    assert.equal(await bed.findActive(service), service === "nginx" ? standby : active);
  }
}

async function rebootBoth(scene: Scene): Promise<void> {
  const { bed, active, standby } = scene;
  await publishNextVersions(scene);
  await bed.repository.publish(LIBRARY, ASK_FOR_REBOOT);
  const { out, reboots } = await runUpdate(scene, { command: OWN_COMMAND });
  assert.match(out, /this host reboots, and the cluster goes on/);
  assert.deepEqual(reboots, [standby, active]);
  await bed.expectAllOn(standby);
}

async function refuseTypo(scene: Scene): Promise<void> {
  const { bed, twins, active } = scene;
  for (const twin of twins) twin.excuseErrors();
  await bed.repository.publish(LIBRARY);
  await bed.shell(active, "echo 'gzpi on;' > /etc/nginx/conf.d/typo.conf");
  assert.match(
    (await runUpdate(scene, { exit: 1 })).out,
    /nginx.service would not start again: .*gzpi/s,
  );
  for (const twin of twins) await twin.expectNoErrors();

  await bed.shell(active, "rm /etc/nginx/conf.d/typo.conf");
  await runUpdate(scene);
}

async function holdLock(scene: Scene): Promise<void> {
  const { bed, standby } = scene;
  await bed.repository.publish(LIBRARY);
  await bed.shell(
    standby,
    `systemd-run -q --unit holder -p Type=forking -p GuessMainPID=no python3 -c "if 1:
      import fcntl, os, signal
      locked, tell = os.pipe()
      if os.fork(): os.read(locked, 1); exit()
      fcntl.lockf(os.open('/var/lib/dpkg/lock-frontend', os.O_RDWR), fcntl.LOCK_EX)
      os.write(tell, b'1'); signal.pause()"`,
  );
  const waiting = bed.expectTrue(standby, "grep 'held by process' /var/log/pentad-update.log");
  await finishAll([
    runUpdate(scene),
    waiting.finally(() => bed.shell(standby, "systemctl stop holder")),
  ]);
}

async function updatePentad(scene: Scene): Promise<void> {
  const readBoots = async () =>
    (await scene.bed.readStatus("nodeA"))?.nodes.map(({ boot }) => boot) ?? [];
  const before = await readBoots();
  await scene.bed.repository.publish("pentad");
  assert.match((await runUpdate(scene)).out, /all hosts are up to date/);
  assert.equal(new Set([...before, ...await readBoots()]).size, 4);
}

async function loseStandby(scene: Scene): Promise<void> {
  const { bed, active, standby } = scene;
  await bed.repository.publish(LIBRARY, ASK_FOR_REBOOT);
  const { out } = await runUpdate(scene, {
    command: `${UPDATE} --wait 60`,
    exit: 1,
    broken: standby,
  });
  assert.match(out, /has not come back/);
  await expectServing(scene);

  await rejoin(bed, standby);
  assert.deepEqual((await runUpdate(scene)).reboots, [active]);
}

/** As on Ubuntu, needrestart restarts what it can without asking. */
async function upgradeUnattended(scene: Scene): Promise<void> {
  const { bed, twins, active, standby } = scene;
  const upgrade = (node: Node, mode: string) =>
    bed.shell(node, `apt-get -qq update; NEEDRESTART_MODE=${mode} unattended-upgrade`);
  await finishAll(NODES.map((node) =>
    bed.shell(
      node,
      `${APT} unattended-upgrades needrestart
      echo 'Unattended-Upgrade::Origins-Pattern { "o=*"; };' > /etc/apt/apt.conf.d/60all`,
    )
  ));
  for (const twin of twins) twin.excuseErrors();
  await bed.repository.publish(LIBRARY);
  await upgrade(active, "l");
  for (const { service } of twins) {
    assert.match(
      await bed.expectWarning(active, new RegExp(`${service}.*has replaced`)),
      /pentad update/,
    );
  }

  await publishNextVersions(scene);
  await bed.repository.publish("libc6");
  await upgrade(standby, "a");
  for (const twin of twins) await twin.expectNoErrors();
  await upgrade(active, "a");
  await bed.expectAllOn(active);
  for (const twin of twins) if (twin.service !== "nginx") await twin.expectNoErrors();
  assert.match(
    (await runUpdate(scene)).out,
    /^1\. \w+: restart what still runs an old version: ocf:/m,
  );
}

export const UPDATE_CASES: Readonly<Record<string, Procedure>> = {
  "during-job": defineNextVersionCase(updateDuringJob),
  "application": defineUpdateCase(updateApplication),
  "skipped": defineUpdateCase(repairSkipped),
  "no-start": defineUpdateCase((scene) =>
    mendService(scene, {
      "nginx": "cp /bin/false usr/sbin/nginx; hook postinst :",
      "nginx-common": "echo 'novelty on;' | conffile /etc/nginx/conf.d/new.conf",
    }, /systemd:nginx fails/)
  ),
  "new-directory": defineUpdateCase(addStateDirectory),
  "wrong-answer": defineUpdateCase(async (scene) => {
    for (const host of [scene.active, "plain"]) {
      await scene.bed.shell(host, "echo shop > /var/www/html/index.html");
    }
    const edit = `sed -i '/^.Service/a InaccessiblePaths=/var/www/html' ${NGINX_UNIT}`;
    await mendService(
      scene,
      { "nginx-common": edit },
      /port 80 answers "HTTP\/1.1 403", where it usually/,
    );
  }),
  "failed-script": defineUpdateCase((scene) =>
    mendService(scene, { "nginx": "hook postinst 'exit 1'" }, /dpkg returned an error/)
  ),
  "half-way": defineUpdateCase((scene) =>
    mendLibrary(scene, "hook postinst 'exit 1'", /dpkg returned an error/)
  ),
  "bad-kernel": defineUpdateCase((scene) =>
    mendLibrary(scene, "mkdir boot; : > boot/vmlinuz-99", /kernel 99 has no module drbd 8.4/)
  ),
  "by-hand": defineNextVersionCase(mendByHand),
  "spread": defineNextVersionCase(updateSpread),
  "own-command": defineNextVersionCase(rebootBoth),
  "typo": defineUpdateCase(refuseTypo),
  "lock": defineUpdateCase(holdLock),
  "pentad": defineUpdateCase(updatePentad),
  "no-return": defineUpdateCase(loseStandby),
  "unattended": defineNextVersionCase(upgradeUnattended),
};
