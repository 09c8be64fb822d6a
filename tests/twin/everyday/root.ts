/** The files of hosts that run a whole server, a compose project and a guest. @module */
import { OWN_DISK } from "../../support/systemd_host.ts";
import { provideDebianRoot } from "../bed/debian_root.ts";
import type { OfficeOptions } from "../servers/office.ts";
import { SERVER_PACKAGES } from "../servers/root.ts";

/** Returns the root, which is made once. Nobody may modify it. */
function provideEverydayRoot(): Promise<string> {
  const packages = `${SERVER_PACKAGES} docker.io docker-cli docker-compose busybox qemu-system-x86`;
  return provideDebianRoot(packages, "docker");
}

/** Docker needs a file system that is no overlay, and the settings of its host's own network. */
const PREPARE_DOCKER = `mkdir -p ${OWN_DISK}/docker /var/lib/docker /etc/docker
  mount --bind ${OWN_DISK}/docker /var/lib/docker; echo '{"ip-forward": false}' > /etc/docker/daemon.json
  mount --bind /proc/sys/net /proc/sys/net; mount -o remount,rw,bind /proc/sys/net`;

export async function describeBed(): Promise<OfficeOptions> {
  const root = await provideEverydayRoot();
  return {
    roots: { nodeA: root, nodeB: root },
    disks: 3,
    hostDiskGib: 12,
    hasLedger: false,
    prepareBoot: (host) => host.startsWith("node") ? PREPARE_DOCKER : "",
  };
}

if (import.meta.main) console.log(await provideEverydayRoot());
