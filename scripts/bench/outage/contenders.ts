/** Each contender's settings, the packages that it needs, and how its cluster is made. @module */
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import type { Cluster } from "./clusters/cluster.ts";
import { KeepalivedCluster } from "./clusters/keepalived.ts";
import { PacemakerCluster, type PacemakerSettings } from "./clusters/pacemaker.ts";
import { PatroniCluster, type PatroniSettings } from "./clusters/patroni.ts";
import { PentadCluster } from "./clusters/pentad.ts";
import { PROGRAMS, VERSION } from "./clusters/postgresql.ts";
import { WEB_SERVER } from "./clusters/web.ts";
import type { Cell, Contender, Fault, Scene, Service } from "./rows.ts";
import type { Executable, Site } from "./site.ts";

/** Debian's packages, each with one of its files. */
type Packages = Readonly<Record<string, string>>;

/** The executables of this version of pentad, and of two releases. */
export type Commands = Readonly<Record<"current" | "release" | "0.4.0", Executable>>;

interface Setup {
  /** The settings that are not the product's defaults. */
  readonly settings: string;
  readonly packages: Packages;
  /** Absent for a peer. */
  readonly version?: keyof Commands;
  /** How many faults of a kind one cluster may meet, if there is a limit. */
  readonly roundsMax?: Partial<Record<Fault, number>>;
  create(site: Site, scene: Scene, commands: Commands): Cluster;
}

/**
 * Two nodes take turns. pentad avoids a node after its third loss in ten minutes, and treats the
 * third crash on a node as a crash loop.
 */
const PENTAD_ROUNDS_MAX = { "power cut": 5, "server killed": 4 };

function pentad(version: keyof Commands, options: string, ...protect: readonly string[]): Setup {
  const more = protect.length === 0 ? [] : [`pentad protect ${protect.join(" ")}`];
  const init = options.split(" ");
  return {
    settings: quoted([`pentad init ${options}`, ...more]),
    packages: {},
    version,
    roundsMax: PENTAD_ROUNDS_MAX,
    create: (site, scene, commands) =>
      new PentadCluster(site, { scene, init, protect, executable: commands[version] }),
  };
}

function quoted(lines: readonly string[]): string {
  return lines.map((line) => `\`${line}\``).join(", ");
}

function keepalived(...lines: readonly string[]): Setup {
  return {
    settings: quoted(["nopreempt", ...lines]),
    packages: { keepalived: "/usr/sbin/keepalived" },
    create: (site) => new KeepalivedCluster(site, lines),
  };
}

function patroni(settings: PatroniSettings): Setup {
  const lines = Object.entries(settings).map(([name, value]) => `${name}: ${value}`);
  return {
    settings: quoted(["synchronous_mode: true", "use_pg_rewind: true", ...lines]),
    packages: {
      patroni: "/usr/bin/patroni",
      "etcd-server": "/usr/bin/etcd",
      "python3-etcd": "/usr/lib/python3/dist-packages/etcd",
      curl: "/usr/bin/curl",
    },
    create: (site) => new PatroniCluster(site, settings),
  };
}

function pacemaker(settings: PacemakerSettings): Setup {
  const delay = `pcmk_delay_base=${settings.fenceDelaySeconds}`;
  return {
    settings: quoted([...settings.totem, "resource-stickiness=100", `fence_dummy ${delay}`]),
    packages: {
      pacemaker: "/usr/sbin/pacemakerd",
      "pacemaker-cli-utils": "/usr/sbin/crm_mon",
      corosync: "/usr/sbin/corosync",
      "corosync-qdevice": "/usr/sbin/corosync-qdevice",
      "corosync-qnetd": "/usr/bin/corosync-qnetd",
      "resource-agents": "/usr/lib/ocf/resource.d/heartbeat/IPaddr2",
      "fence-agents": "/usr/sbin/fence_dummy",
    },
    create: (site, scene) => new PacemakerCluster(site, scene, settings),
  };
}

export const SETUPS: Readonly<Record<Contender, Setup>> = {
  standard: pentad("current", "--profile standard"),
  fast: pentad("current", "--profile fast"),
  unpadded: pentad("current", "--profile standard --no-padding"),
  storage: pentad("current", "--profile standard", "--recover-on", "storage"),
  release: pentad("release", "--profile standard"),
  "0.4.0": pentad("0.4.0", "--profile standard"),
  keepalived: keepalived(),
  // Only version 3 of VRRP has intervals of less than a second.
  "keepalived-tuned": keepalived("version 3", "advert_int 0.1"),
  patroni: patroni({}),
  // The lowest values that Patroni's manual allows. The last one fails over after a crash.
  "patroni-tuned": patroni({ ttl: 20, loop_wait: 1, retry_timeout: 3, primary_start_timeout: 0 }),
  // Pacemaker waits twice the timeout of sbd's watchdog, which is 5 s in Debian's package.
  pacemaker: pacemaker({ totem: [], fenceDelaySeconds: 10 }),
  // The default of corosync before version 3.1, and a fence device that takes no time.
  "pacemaker-tuned": pacemaker({
    totem: ["token: 1000", "token_coefficient: 0"],
    fenceDelaySeconds: 0,
  }),
};

const SERVICE_PACKAGES: Readonly<Record<Service, Packages>> = {
  address: {},
  postgresql: { [`postgresql-${VERSION}`]: `${PROGRAMS}/postgres` },
  web: { nginx: WEB_SERVER.program },
};

/** The packages that these cells need, and that are not installed. */
export function missingPackages(cells: readonly Cell[]): readonly string[] {
  const needed = cells.flatMap(({ scene, contender }) =>
    Object.entries({
      ...SERVICE_PACKAGES[scene.service],
      ...SETUPS[contender].packages,
      ...(scene.hosts === "lab" && { "drbd-utils": "/sbin/drbdadm" }),
    })
  );
  return [...new Set(needed.filter(([, file]) => infoAt(file) === null).map(([name]) => name))];
}
