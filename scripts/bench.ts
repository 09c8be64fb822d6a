/**
 * `deno task bench [cost [idle] | config | database | mount | growth | load | disks [lab] |
 * witness | apply | rest [fast] [mixed] | takeover | power-cuts | keepalived | outage | resync |
 * place [lab] | protect | replication | server | observation | volumes [writes] | proxmox |
 * snapshots | console | gate | soak [minutes]]`:
 * measures speed, together with the limits of the host in the same run: a durable write of a
 * preallocated block, and a round trip on loopback. Quote the ratios to these limits, not the times.
 * `cost`: a table of CPU, disk and memory usage, compared with the last release, its peers and
 * an empty program; with `idle`, only that of idle nodes, in three minutes;
 * `config`: the config core alone, in more detail; `database`: its database alone; `mount`: the
 * mount alone; `growth`: the mount with many files; `load`: a node under the worst load that
 * clients and files can cause; `disks`: shared disks alone, with `lab` also reservations of a real
 * target, and replicated disks; `witness`: a witness server with 100 clusters; `takeover`: how long
 * a service is down when its node dies (further arguments select cases, as in `takeover quiet disk
 * 10`); `power-cuts`: the same on lab hosts, which build their own executable (see
 * scripts/lab/README.md); `apply`: cluster files with 500 and with 5,000 resources; `keepalived`:
 * a pair of load balancers beside keepalived (further arguments select cases, as in `keepalived cable 3`);
 * `rest`: the processor time of idle clusters with 50 and with 500 resources.
 * `console`: the heartbeats and the processor time of a node with the web console off, on, and with
 * 20 open pages; the size of the page, and how soon Chromium shows 10 and 1,000 resources.
 * `protect`: the copies of `pentad protect`, beside rsync, cmp and find; it needs root.
 * `resync`: how fast a copy catches up, and what that costs a service, beside DRBD tuned by hand; it needs lab hosts.
 * `in-place [ROUNDS]`: the pause of a service on a volume of its own, on lab hosts.
 * `server`: throughput, memory and takeover of a whole server, beside its host; it needs root.
 * `gate`: the time that a network gate adds to a packet; it needs root and Python.
 * `volumes`: creating, writing to and keeping the volumes of a Proxmox VE storage; it needs lab hosts and qemu-img.
 * `proxmox --hosts pve1,pve2`: allocation, snapshot pauses and speed of guests, beside local-lvm, with the
 * pentad of those hosts; --ssh, --reference, --storage, --first-id and --yes are as in `deno task compare`.
 * `place`: flushed writes to a disk in a file; with `lab`, PostgreSQL's commits in a whole server on
 * DRBD, beside a plain server and plain DRBD on a logical volume. It needs root.
 * `snapshots`: commits with 31 snapshots beside a server of 0.4.0, the delay of a write by a snapshot,
 * and a whole restore beside a move. It needs lab hosts.
 * `replication`: PostgreSQL and Redis with a replica, beside a single server; it needs root.
 * `observation`: what it costs a service to be observed; it needs root, systemd, nginx and wrk.
 *
 * `outage`: the outage that a client sees, beside keepalived, Patroni and Pacemaker; it needs root.
 * Further arguments select cells, as in `outage postgresql-move pair standard 3 log`:
 *   rows: address-cut, address-move, postgresql-cut, postgresql-kill, postgresql-move, service-cut
 *   rows of protected services: year (all of them), nginx, database, and each of these two with
 *     -move, -reboot, -standby-reboot, -cut or -standby-cut; commits: only the commits per second
 *   rows of a whole server: server (both), server-move, server-cut; of a guest: guest-cut
 *   degraded: a pair that loses a part, beside one plain server and the last release
 *   topologies: three, pair
 *   contenders: pentad (standard, fast, unpadded, storage, release, 0.4.0), peers (keepalived,
 *     patroni, pacemaker, and each of them with -tuned)
 *   a number: the rounds, 10 by default; log: prints the logs of all hosts
 *
 * `soak`: half an hour of the profile `fast` on one processor with 40 busy processes, memory pressure
 * and a saturated disk, with five upgrades. It fails if a watchdog fires or a service is interrupted,
 * and needs root and systemd.
 *
 * It measures what users run: the single executable, built for this run, or the one that
 * PENTAD_EXECUTABLE names. With `--sources` it measures the sources under `deno run`, except in
 * `outage`.
 *
 * @module
 */
import { benchApply } from "./bench/apply.ts";
import { benchBeats } from "./bench/beats.ts";
import { benchConsole } from "./bench/console/mod.ts";
import { benchCost } from "./bench/cost/mod.ts";
import { benchDatabase } from "./bench/database.ts";
import { benchDisks } from "./bench/disks.ts";
import { benchGate } from "./bench/gate/mod.ts";
import { benchInPlace } from "./bench/in_place/mod.ts";
import { benchKeepalived } from "./bench/keepalived/mod.ts";
import { benchLoad } from "./bench/load.ts";
import { benchObservation } from "./bench/observation.ts";
import { benchOutage } from "./bench/outage/mod.ts";
import { benchFilePlace } from "./bench/places/file.ts";
import { benchResync } from "./bench/resync/mod.ts";
import { benchServerCommits } from "./bench/places/server_commits.ts";
import { benchSnapshots } from "./bench/places/snapshots.ts";
import { benchPlan } from "./bench/plan.ts";
import {
  measureFsync,
  measureRoundTrip,
  milliseconds,
  percentile,
  row,
  timeOf,
} from "./bench/machine_limits.ts";
import { benchConfig } from "./bench/config.ts";
import { benchGrowth } from "./bench/growth.ts";
import { benchMount } from "./bench/mount.ts";
import { benchPowerCuts } from "./bench/power_cuts/mod.ts";
import { benchProtect } from "./bench/protect.ts";
import { benchProxmox } from "./bench/proxmox/mod.ts";
import { benchReplication } from "./bench/replication/mod.ts";
import { benchRest } from "./bench/rest.ts";
import { benchServer } from "./bench/server.ts";
import { benchSoak } from "./bench/soak/mod.ts";
import { benchTakeover } from "./bench/takeover.ts";
import { benchVolumes } from "./bench/volumes.ts";
import { benchWitness } from "./bench/witness.ts";
import { buildFile } from "./build/build_file.ts";
import { executable, pentad } from "../tests/support/pentad_command.ts";
import { answerHelp, refuseArguments } from "./usage.ts";

async function cliStart(): Promise<void> {
  const times: number[] = [];
  const bare: number[] = [];
  for (let i = 0; i < 10; i++) {
    bare.push(await timeOf([Deno.execPath(), "eval", "console.log(0)"]));
    times.push(await timeOf([...pentad(), "version"]));
  }
  row("runtime start (deno eval)", milliseconds(bare));
  row(
    "command line start (pentad version)",
    `${milliseconds(times)}   ${
      (percentile(times, 0.5) / percentile(bare, 0.5)).toFixed(1)
    } × the runtime's`,
  );
}

function mean(): string {
  return Deno.loadavg().map((each) => each.toFixed(1)).join(" ");
}

const ALONE: Readonly<Record<string, () => Promise<void>>> = {
  cost: () => benchCost(words.slice(1)),
  config: benchConfig,
  database: benchDatabase,
  mount: benchMount,
  growth: benchGrowth,
  load: benchLoad,
  apply: benchApply,
  rest: () => benchRest(words.slice(1)),
  disks: () => benchDisks({ lab: words[1] === "lab" }),
  witness: benchWitness,
  protect: benchProtect,
  replication: benchReplication,
  resync: benchResync,
  server: benchServer,
  gate: benchGate,
  place: () => words[1] === "lab" ? benchServerCommits() : benchFilePlace(),
  snapshots: benchSnapshots,
  "in-place": () => benchInPlace(words.slice(1)),
  observation: benchObservation,
  console: benchConsole,
  takeover: () => benchTakeover(words.slice(1)),
  keepalived: () => benchKeepalived(words.slice(1)),
  "power-cuts": () => benchPowerCuts(words.slice(1)),
  volumes: () => benchVolumes(words.slice(1)),
  proxmox: benchProxmox,
  soak: () => benchSoak(words.slice(1)),
  outage: () => benchOutage(words.slice(1)),
};
answerHelp();
const words = Deno.args.filter((word) => word !== "--sources");
const alone = words[0] === undefined ? all : ALONE[words[0]];
if (alone === undefined) refuseArguments(`there is no part "${words[0]}"`);
if (words[0] === "outage" || words[0] === "soak") await alone();
else if (words[0] === "replication" || words[0] === "snapshots") await withLoad(alone);
else if (
  ["power-cuts", "resync", "volumes", "proxmox", "server", "gate", "place", "in-place"].includes(
    words[0] ?? "",
  )
) {
  await withLoad(alone);
} else await withExecutable(alone);

async function withLoad(part: () => Promise<void>): Promise<void> {
  row("load average before", mean());
  await part();
  row("load average after", mean());
}

async function withExecutable(part: () => Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-bench-" });
  try {
    if (words.length === Deno.args.length && executable() === null) await buildInto(folder);
    row("what is measured", executable() === null ? "the sources, under deno run" : "the one file");
    await withLoad(part);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

async function buildInto(folder: string): Promise<void> {
  Deno.env.set("PENTAD_EXECUTABLE", await buildFile(`${folder}/pentad`));
  Deno.env.set("PENTAD_CACHE", `${folder}/cache`);
}

async function all(): Promise<void> {
  row("limit: fsync of a preallocated 4 KiB block", milliseconds(measureFsync()));
  row("limit: loopback TCP round trip, 256 bytes", milliseconds(await measureRoundTrip()));
  await cliStart();
  row("heartbeats handled by one processor", `${benchBeats().toFixed(0)}/s`);
  const { quietMs, recoveryMs } = benchPlan();
  row(
    "one plan, 64 nodes, 10000 resources, 1000 rules",
    `no work ${quietMs.toFixed(0)} ms   half to be recovered ${recoveryMs.toFixed(0)} ms`,
  );
  await benchGate();
  await benchCost();
  await benchDisks({ lab: false });
  await benchLoad();
  await benchApply();
  await benchConsole();
}
