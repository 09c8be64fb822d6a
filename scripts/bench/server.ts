/**
 * What it costs to run in a whole server: throughput beside the same programs on the same host and
 * disk, memory, and the time of a takeover. It uses the twin's hosts, so DRBD takes no part.
 *
 * @module
 */
import { serverUnit } from "../../mod/base/server/boot.ts";
import {
  type Bed,
  COMMAND_LIMIT_S,
  findMissing,
  findPeer,
  type Node,
} from "../../tests/twin/bed/bed.ts";
import { buildPackage } from "../../tests/twin/packages.ts";
import { openBed, PROTECT } from "../../tests/twin/servers/office.ts";
import { provideServicesRoot } from "../../tests/twin/servers/services/root.ts";
import { until } from "../lab/shell.ts";
import { row } from "./machine_limits.ts";
import { compareRates } from "./places/turns.ts";

const INSTALL = `echo "listen_addresses = '*'" >> /etc/postgresql/17/main/postgresql.conf
echo 'host all all samenet trust' >> /etc/postgresql/17/main/pg_hba.conf
head -c 1024 /dev/zero > /var/www/html/small; sed -i 's/access_log .*/access_log off;/' /etc/nginx/nginx.conf
systemctl -q enable postgresql nginx; systemctl restart postgresql@17-main nginx
runuser -l postgres -c 'pgbench -qi -s 4'`;
const USE_SAME_DISK = `cd /var/lib/pentad-services/office
for path in /var/www /var/lib/postgresql; do cp -a $path .; mount --bind \${path##*/} $path; done`;

/** Each prints a rate that it has measured at $HOST. */
const LOADS = {
  "nginx, 1 KiB": "wrk -t 1 -c 16 -d 1 http://$HOST/small | sed -n 's/^Requests.sec://p'",
  "PostgreSQL, pgbench":
    "pgbench -h $HOST -U postgres -n -c 4 -T 2 postgres | sed -n 's/^tps = //p'",
};

export async function benchServer(): Promise<void> {
  const missing = await findMissing();
  if (missing !== null) return row("a whole server", `skipped: ${missing}`);

  await using cleanup = new AsyncDisposableStack();
  const folder = await Deno.makeTempDir({ prefix: "pentad-bench-" });
  cleanup.defer(() => Deno.remove(folder, { recursive: true }));
  const roots = { client: await provideServicesRoot() };
  const bed = await openBed(await buildPackage(folder), {
    roots,
    install:
      `rm -r /var/cache/apt/* /var/lib/apt/lists /var/lib/mysql /usr/*bin/*aria*\n${INSTALL}`,
  });
  cleanup.defer(() => bed.close());

  await bed.rack.must("nodeA", PROTECT);
  await bed.shell("nodeA", `${USE_SAME_DISK}\n${INSTALL}`);
  for (const [title, load] of Object.entries(LOADS)) await compare(bed, title, load);
  await measureMemory(bed);

  await bed.shell("nodeA", "systemctl -q disable --now postgresql nginx");
  for (const lost of ["nodeA", "nodeB", "nodeA"] as const) await measureTakeover(bed, lost);
}

async function compare({ rack }: Bed, title: string, load: string): Promise<void> {
  const measureAt = (host: string) => () =>
    rack.must("client", `HOST=${host}; ${load}`).then(parseFloat);
  row(title, `${await compareRates(measureAt("plain"), measureAt("nodeA"))} of the host`);
}

/** Adds up the processes that a host would not need for the same services. */
async function measureMemory({ rack }: Bed): Promise<void> {
  const sizes = await rack.must(
    "nodeA",
    `cd /sys/fs/cgroup/machine.slice/${serverUnit("office")}
    for group in supervisor payload/init.scope payload/system.slice/systemd-* payload/system.slice/dbus*; do
      for pid in $(cat $group/cgroup.procs); do sed -n s/^Pss://p /proc/$pid/smaps_rollup; done
    done`,
  );
  const kib = sizes.split("\n").reduce((sum, line) => sum + parseInt(line), 0);
  row("memory of systemd-nspawn and the second systemd", `${(kib / 1024).toFixed(0)} MiB`);
}

/** Cuts the power of the server's host. The heir and its container share the monotonic clock. */
async function measureTakeover(bed: Bed, lost: Node): Promise<void> {
  const heir = findPeer(lost);
  await until("office is protected", COMMAND_LIMIT_S, async () => {
    return (await bed.readStatus(lost))?.protection?.protected === true;
  });
  await bed.cutPower(lost);
  await bed.expectTrue("client", "pg_isready -h plain -t 1; curl -sfm 1 http://plain/small");
  await bed.expectTrue("client", "ssh plain systemctl is-system-running --wait");

  const readEvent = async (text: string) => {
    const line = await bed.rack.must(
      heir,
      `journalctl -b -u pentad -o short-monotonic | grep '${text}' | tail -n 1`,
    );
    return parseFloat(line.slice(1));
  };
  const readBoot = async (name: string) => {
    const show = `ssh plain systemctl show --value -p ${name}TimestampMonotonic`;
    return Number(await bed.rack.must("client", show)) / 1e6;
  };
  const proven = await readEvent("disk-office=request_start");
  const mounted = await readEvent("server-office=request_start");
  const begun = await readBoot("Userspace");
  const booted = await readBoot("Finish");

  const parts = Object.entries({
    disk: mounted - proven,
    container: begun - mounted,
    boot: booted - begun,
  })
    .map(([name, seconds]) => `${name} ${seconds.toFixed(2)} s`);
  const ratio = (booted - proven) / (booted - begun);
  row("takeover, from the proof", `${ratio.toFixed(2)} × its own boot (${parts.join(", ")})`);
  await bed.boot(lost);
}
