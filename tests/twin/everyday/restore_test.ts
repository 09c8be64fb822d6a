/** `pentad restore` for a unit and for a compose project, in each state that they can be in. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { LOOP_DEVICES, nameRepository, openBackupServer } from "../bed/backup_server.ts";
import { type Bed, COMMAND_LIMIT_S, findPeer, type Node, NODES } from "../bed/bed.ts";
import { command, testOffice } from "../servers/steps.ts";
import { BUILD_PROJECT } from "./kinds.ts";
import { describeBed } from "./root.ts";

const PAGE = "/var/www/html/index.html";
const VOLUME = "/var/lib/pentad-services/shop/.compose/volumes/shop_data";
const RETURN = "pentad restore nginx --to before-upgrade --yes";
const CAP_SYS_RESOURCE = 1n << 24n;

async function findHost(bed: Bed, name: string): Promise<Node> {
  const { resources = [] } = await bed.readStatus("nodeA") ?? {};
  const { node } = resources.find(({ id }) => id === `ocf:${name}-files`) ?? {};
  return NODES.find((each) => each === node) ?? assert.fail(`${name} is on no host`);
}

/** Runs a script where the service is. */
async function onHost(bed: Bed, script: string, name = "nginx"): Promise<string> {
  return (await bed.shell(await findHost(bed, name), script)).trim();
}

/** Runs a restore on the other host, and returns the command that undoes it. */
async function restore(bed: Bed, line: string, plan: RegExp): Promise<string> {
  const name = line.split(" ")[2] ?? "";
  const said = await command(bed, findPeer(await findHost(bed, name)), line);
  console.log(`# ${line}\n${said}`);
  assert.match(said, plan);
  return `${/^To undo that, run: (.*)/m.exec(said)?.[1]} --yes`;
}

function readPage(bed: Bed): Promise<string> {
  return onHost(bed, `curl -s ${bed.rack.spareAddress(0)}/index.html | head -n 1`);
}

async function protectNginx(bed: Bed): Promise<void> {
  await bed.shell(
    "nodeA",
    `systemctl -q enable --now nginx; echo old > ${PAGE}
    pentad protect nginx --data /var/www --size 128M --address ${bed.rack.spareAddress(0)}/24 --yes
    pentad snapshot nginx --name before-upgrade`,
  );
}

async function restoreFile(bed: Bed): Promise<void> {
  const [line = ""] = shellBlocks("runbooks/lost-data.md", "One file or directory");
  const master = await onHost(bed, `rm ${PAGE}; cat /run/nginx.pid`);
  const missing = `${RETURN} /var/www/none --dry-run`;
  assert.match(await command(bed, "nodeB", missing, EXIT.failed), /has no \/var\/www\/none/);
  await command(bed, "nodeB", `${line.trim()} --dry-run`, EXIT.changes);

  const undo = await restore(bed, `${line.trim()} --yes`, /nginx keeps running/);
  assert.equal(await readPage(bed), "old");

  await restore(bed, undo, /also a path that did not exist yet/);
  assert.equal(await onHost(bed, `test ! -e ${PAGE}; cat /run/nginx.pid`), master);

  await restore(bed, `${RETURN} /var/www`, /stops and starts again/);
  assert.equal(await readPage(bed), "old");
}

async function restoreWhole(bed: Bed): Promise<void> {
  const [line = ""] = shellBlocks("runbooks/lost-data.md", "All files of a service");
  await onHost(bed, `echo new > ${PAGE}`);
  assert.match(await command(bed, "nodeB", line.trim(), EXIT.usage), /loses everything.*--yes/s);
  const undo = await restore(bed, `${line.trim()} --yes`, /nginx stops and starts again/);
  assert.equal(await readPage(bed), "old");

  await restore(bed, undo, /returns to snapshot/);
  assert.equal(await readPage(bed), "new");
}

async function restoreStopped(bed: Bed): Promise<void> {
  await bed.shell("nodeA", "pentad stop nginx");
  assert.match(await command(bed, "nodeB", RETURN), /nginx stays stopped/);
  assert.match(await bed.shell("nodeA", "pentad list"), /^nginx\tunit\tstopped/m);
  await bed.shell("nodeA", "pentad start nginx");
  assert.equal(await readPage(bed), "old");
}

async function restoreFailed(bed: Bed): Promise<void> {
  await onHost(bed, "echo nonsense > /etc/nginx/nginx.conf; kill -KILL $(pidof nginx)");
  await until("nginx is given up", COMMAND_LIMIT_S, async () => {
    const { resources = [] } = await bed.readStatus("nodeA") ?? {};
    return resources.some(({ id, state }) => id === "systemd:nginx" && state === "error");
  });
  const undo = await restore(bed, RETURN, /has failed, and is started again/);
  assert.equal(await readPage(bed), "old");

  assert.match(await command(bed, "nodeA", undo, EXIT.failed), /does not start.*to undo that/s);
  await restore(bed, `${RETURN} /etc/nginx/nginx.conf`, /has failed, and is started again/);
  assert.equal(await readPage(bed), "old");
}

async function restoreUnmanaged(bed: Bed): Promise<void> {
  await onHost(bed, `pentad service unmanage nginx; echo new > ${PAGE}`);
  assert.match(await command(bed, "nodeA", RETURN, EXIT.failed), /with systemctl stop nginx/);
  await onHost(bed, "systemctl stop nginx");
  await restore(bed, RETURN, /stays unmanaged/);
  await onHost(bed, "! pidof nginx; systemctl start nginx; pentad service manage nginx");
  assert.equal(await readPage(bed), "old");
}

/** The kernel lets a mounted ext4 grow only with this capability, which a container may lack. */
function findGrowthMissing(): string | null {
  const [, mask = "0"] = /^CapBnd:\s+(\w+)/m.exec(Deno.readTextFileSync("/proc/self/status")) ?? [];
  return (BigInt(`0x${mask}`) & CAP_SYS_RESOURCE) === 0n ? "no CAP_SYS_RESOURCE" : null;
}

async function restoreChanged(bed: Bed): Promise<void> {
  const size = isSkipped("a restore after a growth", findGrowthMissing()) ? "" : "--size 256M";
  await onHost(
    bed,
    `mkdir /srv/uploads; echo kept > /srv/uploads/file; echo new > ${PAGE}
    pentad protect nginx --data /srv/uploads ${size} --yes`,
  );
  const measure = "cat /srv/uploads/file; df --output=size /var/www";
  const before = await onHost(bed, measure);
  await restore(bed, RETURN, /\/srv\/uploads was added later/);
  assert.deepEqual([await readPage(bed), await onHost(bed, measure)], ["old", before]);
}

async function restoreProject(bed: Bed): Promise<void> {
  const inside = (script: string) =>
    onHost(bed, `docker exec $(docker ps -q) busybox sh -c '${script}'`, "shop");
  await bed.shell("nodeB", "systemctl -q enable --now docker");
  await bed.shell(
    "nodeA",
    `systemctl -q enable --now docker\n${BUILD_PROJECT}
    pentad protect /srv/shop/compose.yaml --size 128M --address ${bed.rack.spareAddress(2)}/24 --yes
    pentad snapshot shop --name first
    docker exec shop-web-1 busybox sh -c 'busybox mv /data/order /data/converted; : > /version2'
    docker commit shop-web-1 shop; pentad ha update shop --no-pull`,
  );
  const look = "busybox ls /data; [ ! -e /version2 ] || echo version2";
  assert.equal(await inside(look), "converted\nversion2");

  const undo = await restore(
    bed,
    "pentad restore shop --to first --yes",
    /images that it had then/,
  );
  assert.equal(await inside(look), "order");
  await restore(bed, undo, /returns to snapshot/);
  assert.equal(await inside(look), "converted\nversion2");

  await restore(bed, `pentad restore shop --to first ${VOLUME}/order --yes`, /keeps running/);
  assert.equal(await inside(look), "converted\norder\nversion2");
  await restore(bed, `pentad restore shop --to first ${VOLUME} --yes`, /stops and starts/);
  assert.equal(await inside(look), "order\nversion2");

  await restore(bed, "pentad restore shop --to first --yes", /images that it had then/);
}

async function restoreProjectFromBackup(bed: Bed): Promise<void> {
  const login = `--repository ${nameRepository("shop")} --password-file /given/password`;
  await openBackupServer(bed);
  for (const node of NODES) await bed.shell(node, LOOP_DEVICES);
  await command(
    bed,
    "nodeA",
    `(set -e; echo secret > /given/password; pentad backup set shop ${login} --trial-every off
    pentad backup run shop; pentad backup trial shop)`,
  );

  await onHost(bed, `rm ${VOLUME}/order; touch ${VOLUME}/stray`, "shop");
  await restore(bed, `pentad restore shop ${login} --yes`, /images that it had then/);
  const look = "docker exec $(docker ps -q) busybox ls /data";
  assert.equal(await onHost(bed, look, "shop"), "order");
  await onHost(bed, "pentad unprotect shop --yes", "shop");
}

testOffice("a unit and a compose project return to their snapshots", {
  "nginx is protected": protectNginx,
  "a file, its undo, and a directory that is mounted": restoreFile,
  "the whole unit, and its undo": restoreWhole,
  "while it is stopped": restoreStopped,
  "while it is unmanaged": restoreUnmanaged,
  "after it has gained a directory and room": restoreChanged,
  "while it fails": restoreFailed,
  "a compose project, after an update": restoreProject,
  "that project, from a backup": restoreProjectFromBackup,
}, async () => ({ ...await describeBed(), install: ":", diskMib: 128, disks: 2, hasMapper: true }));
