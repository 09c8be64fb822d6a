/**
 * Three hosts with a real systemd, podman and QEMU each: the active node, its standby, and a third
 * voter that runs nothing.
 *
 * @module
 */
import type { StatusDocument } from "../../../mod/node/view.ts";
import { IMAGE } from "../../support/container_engine.ts";
import { pause } from "../../support/local_cluster.ts";
import { Namespaces } from "../../support/namespaces.ts";
import { executable } from "../../support/pentad_command.ts";
import { SystemdHost } from "../../support/systemd_host.ts";
import { build } from "../built.ts";

export const NAMES = ["nodeA", "nodeB", "nodeC"] as const;
/** Only so that a hang ends with a clear message. */
const LIMIT_MS = 240_000;

/** Gives podman settings that work in a container, and builds two images with fixed IDs. */
const ENGINE = `
rm -rf /usr/bin/docker /usr/bin/dockerd /usr/local/bin/docker /usr/local/bin/dockerd
mkdir -p /etc/containers /srv/image/root/bin
cat > /etc/containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
netns = "host"
pids_limit = 0
[engine]
cgroup_manager = "cgroupfs"
events_logger = "journald"
runtime = "runc"
END
printf '[storage]\\ndriver = "vfs"\\ngraphroot = "/srv/engine"\\nrunroot = "/run/engine"\\n' \\
  > /etc/containers/storage.conf
cd /srv/image
cp /bin/busybox root/bin/
for name in sh sleep; do ln -s busybox root/bin/$name; done
printf 'FROM scratch\\nCOPY root /\\n' > Dockerfile
podman build --quiet --timestamp 0 --tag ${IMAGE} .
podman build --quiet --timestamp 0 --label other=1 --tag localhost/other:1 .`;

export interface Site {
  readonly network: Namespaces;
  readonly active: SystemdHost;
  readonly standby: SystemdHost;
  readonly voter: SystemdHost;
  /** The IDs of the two images. */
  readonly images: readonly string[];
}

/** Forms the cluster, and removes everything afterwards. `install` runs on the first two hosts. */
export async function withSite(install: string, body: (site: Site) => Promise<void>) {
  const given = Deno.makeTempDirSync({ prefix: "pentad-readiness-" });
  const network = await Namespaces.make(NAMES.length);
  const hosts: SystemdHost[] = [];
  try {
    Deno.copyFileSync(executable() ?? await build(`${given}/built`), `${given}/pentad`);
    for (const at of NAMES.keys()) {
      // deno-lint-ignore no-await-in-loop -- each must be known to the cleanup before the next fails
      hosts.push(await SystemdHost.make({ given, network: network.prefix(at) }));
    }
    const [active, standby, voter] = hosts as [SystemdHost, SystemdHost, SystemdHost];
    const prepare = (host: SystemdHost) =>
      host.must("sh", "-ec", `${install}\nsystemctl daemon-reload\n${ENGINE}`);
    const [built] = await Promise.all([prepare(active), prepare(standby), form(hosts, network)]);
    await body({ network, active, standby, voter, images: built.split("\n").slice(-2) });
  } finally {
    await Promise.all(hosts.map((host) => host.close()));
    await network.close();
    Deno.removeSync(given, { recursive: true });
  }
}

async function form(hosts: readonly SystemdHost[], network: Namespaces): Promise<void> {
  // These hosts have no watchdog device.
  const settings = `sed -i 's/"auto"/"process"/' /etc/pentad/settings.json`;
  await Promise.all(hosts.map(async (host, at) => {
    const name = ["--name", NAMES[at] ?? "", "--address", network.address(at)];
    await host.must("/given/pentad", "install", ...name);
    await host.must("sh", "-c", `${settings}; systemctl restart pentad`);
  }));
  const [first, ...others] = hosts as [SystemdHost, ...SystemdHost[]];
  await first.must("pentad", "init", "prod");
  for (const host of others) {
    // deno-lint-ignore no-await-in-loop -- the nodes join one at a time
    await host.must(
      "pentad",
      "join",
      "--ticket",
      await first.must("pentad", "join", "ticket", "new"),
    );
  }
  await until(
    first,
    "all are voters",
    ({ nodes }) =>
      NAMES.filter((name) =>
        !nodes.some((node) =>
          node.name === name && node.state === "online" && node.role === "voter"
        )
      ),
  );
}

/** Returns the first status for which `open` lists nothing. */
export async function until(
  host: SystemdHost,
  what: string,
  open: (status: StatusDocument) => readonly string[] | Promise<readonly string[]>,
): Promise<StatusDocument> {
  for (const end = performance.now() + LIMIT_MS;; await pause(1000)) {
    const status: StatusDocument = JSON.parse((await host.run("pentad", "status", "--json")).out);
    const left = await open(status);
    if (left.length === 0) return status;
    if (performance.now() >= end) throw new Error(`Not in time: ${what}\n${left.join("\n")}`);
  }
}
