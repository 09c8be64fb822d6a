/**
 * What observation costs a service. A protected service writes to a disk of its own, which is not
 * watched. The host's own file system is the worst case.
 *
 * @module
 */
import {
  InspectedHost,
  INSPECTOR_PID,
  outlineUnit,
} from "../../tests/daemon/protect/inspected_host.ts";
import { programsMissing } from "../../tests/support/skip.ts";
import { systemdHostMissing } from "../../tests/support/systemd_host.ts";
import { percentile, row } from "./machine_limits.ts";

const ROUNDS = 31;
const FILES = 100_000;
const PREPARE = `mkdir -p /etc/systemd/system/nginx.service.d; cd /etc/systemd/system
printf '%s\\n' [Service] PrivateMounts=yes > nginx.service.d/own.conf
printf '%s\\n' [Service] Type=oneshot PrivateMounts=yes WorkingDirectory=/srv/disk/files \\
  'ExecStart=/bin/sh -c "seq ${FILES} | xargs touch"' [Unit] StartLimitIntervalSec=0 > files.service
head -c 1024 /dev/zero > /var/www/html/small; systemctl daemon-reload; systemctl start nginx`;

export async function benchObservation(): Promise<void> {
  const missing = await systemdHostMissing() ?? programsMissing("nginx", "wrk");
  if (missing !== null) return row("observation", `skipped: ${missing}`);
  await using host = await InspectedHost.make();
  await host.sh(PREPARE);
  const serve = async () => {
    const said = await host.sh("wrk -t 1 -c 16 -d 1 http://127.0.0.1/small");
    return Number(/Requests\/sec: +(\S+)/.exec(said)?.[1]);
  };
  const create = async () => {
    await host.sh("rm -rf /srv/disk/files; mkdir -p /srv/disk/files");
    const began = performance.now();
    await host.sh("systemctl start files");
    return 1000 * FILES / (performance.now() - began);
  };
  await compare(host, "nginx", serve);
  await compare(host, "files", create);
  await host.call("observe", [outlineUnit("files")]);
  for (let round = 1; round <= 10; round++) {
    await create();
    if (round !== 1 && round !== 10) continue;
    const memory = await host.sh(
      `sed -n 's/^RssAnon:[[:space:]]*//p' /proc/${INSPECTOR_PID}/status`,
    );
    row(`inspector after ${round * FILES} files`, memory);
  }
  await host.sh("mount -t tmpfs tmpfs /srv/disk");
  await compare(host, "files", create, "files on its own disk");
}

/** The two cases take turns in going first, so that a drift of the machine favours neither. */
async function compare(
  host: InspectedHost,
  unit: string,
  measure: () => Promise<number>,
  title = unit,
): Promise<void> {
  const [ratios, plain]: [number[], number[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    const rates = { observed: 0, plain: 0 };
    for (const isObserved of [round % 2 === 0, round % 2 === 1]) {
      await host.call("observe", isObserved ? [outlineUnit(unit)] : [], ["/srv/disk", "/given"]);
      rates[isObserved ? "observed" : "plain"] = await measure();
    }
    ratios.push(rates.observed / rates.plain);
    plain.push(rates.plain);
  }
  const [low, median, high] = [0.25, 0.5, 0.75].map((part) => percentile(ratios, part).toFixed(2));
  const base = percentile(plain, 0.5).toFixed(0);
  row(`${title}, observed`, `${median} × ${base}/s unobserved (quartiles ${low} and ${high})`);
}
