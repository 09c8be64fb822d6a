/** The recipe of docs/reference/encryption.md, word for word, with real DRBD and with Redis, which has no TLS. */
import assert from "node:assert/strict";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { PUBLIC_NET, tapScript } from "../../daemon/network/wiretap.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { Site } from "./site.ts";

const NAME = "with WireGuard, the link shows nothing of a disk or a database, also after a reboot";
const missing = labMissing() ??
  programsMissing("drbdadm", "systemctl", "redis-server", "tcpdump", "wg-quick", "wireguard-go");

const TUNNEL_NET = "10.99.0";
const REDIS =
  `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /etc/redis/redis.conf | tr -d '"') redis-cli`;
/** Each write returns once the other host has it. */
const WRITE = `echo MARKER-disk- | dd of=/dev/drbd200 bs=4k conv=sync,fsync
printf '%s\\n' 'set key MARKER-redis-' 'wait 1 60000' | ${REDIS} | grep -x 1
drbdadm dstate data | grep -x UpToDate/UpToDate`;

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () =>
    Site.use(async (site) => {
      for (const step of [replicateInClear, followRecipe, rebootStandby]) {
        await step(site);
        site.tell(step.name);
      }
    }),
});

async function replicateInClear(site: Site): Promise<void> {
  const [first] = site.nodes;
  // A lab host has no udev to load a module, and no mirror.
  await Promise.all(site.nodes.map((node, at) =>
    site.run(
      node,
      `printf 'ip addr add %s.${at + 1}/24 dev eth1\\n' 192.0.2 ${PUBLIC_NET} > /disk/early.sh
echo modprobe tun >> /disk/early.sh; sh -e /disk/early.sh
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
systemctl enable --now redis-server`,
    )
  ));
  const { out, err } = await site.run(
    first,
    `pentad disk add data --size 8M --from /disk --no-resource --network ${PUBLIC_NET}.0/24
drbdadm primary data
pentad protect redis --link ${PUBLIC_NET}.0/24 --yes`,
  );
  assert.equal(`${out}${err}`.match(/UNENCRYPTED/g)?.length, 2, out + err);
  assert.equal(await findMarkers(site, PUBLIC_NET), "disk redis");
  await untilWarnings(site, 2);
}

async function followRecipe(site: Site): Promise<void> {
  const [onA, onB, keys, tunnel, move = ""] = shellBlocks("reference/encryption.md", "WireGuard");
  for (const block of [keys, tunnel]) {
    await Promise.all(site.nodes.map((node, at) => site.run(node, `${[onA, onB][at]}${block}`)));
  }
  await site.run(site.nodes[0], move);
  assert.equal(await findMarkers(site, TUNNEL_NET), "");
  await untilWarnings(site, 0);
}

async function rebootStandby(site: Site): Promise<void> {
  const [, second] = site.nodes;
  await site.run(
    second,
    `install -D /dev/stdin /etc/systemd/system/pentad.service.d/order.conf <<'END'
[Service]
ExecStartPre=sh -c 'echo start $$(wg show interfaces) >> /lab/order'
ExecStopPost=sh -c 'echo stop $$(wg show interfaces) >> /lab/order'
END
systemctl daemon-reload; sync`,
  );
  await second.host.run("systemctl start --no-block --job-mode=replace-irreversibly reboot.target");
  await second.host.gone(BEGIN_SECONDS);
  await site.whole();
  assert.equal(await Deno.readTextFile(`${site.lab.share}/order`), "stop wg0\nstart wg0\n");
  assert.equal(await findMarkers(site, TUNNEL_NET), "");
}

/** Waits until both replicate in `net`, writes to them, and returns what the cable has shown. */
async function findMarkers(site: Site, net: string): Promise<string> {
  const [first] = site.nodes;
  const isConnected = `sleep 2; drbdsetup show data | grep ${net}.2
drbdadm dstate data | grep -x UpToDate/UpToDate
${REDIS} info replication | grep 'ip=${net}.2,.*online'`;
  await until(`both replicate in ${net}`, BEGIN_SECONDS, async () => {
    return (await site.try(first, isConnected)).code === 0;
  });
  await first.until("all copies are current", ({ disks = [], databases = [] }) => {
    return [...disks, ...databases].every(({ current }) => current.length === 2);
  }, BEGIN_SECONDS);
  const found = (await site.run(first, tapScript("eth1", "192.0.2.2", WRITE))).out.trim();
  site.tell(`markers on the link while replicating in ${net}: ${found || "none"}`);
  return found;
}

async function untilWarnings(site: Site, count: number): Promise<void> {
  await until(`pentad check has ${count} warnings of the link`, BEGIN_SECONDS, async () => {
    const { out } = await site.try(site.nodes[0], "pentad check --json");
    return out.includes("has a quorum") && out.split("storage.public-link").length === count + 1;
  });
}
