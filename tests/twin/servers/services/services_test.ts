/** One command protects a machine with many services, onto hosts that lack their packages. */
import assert from "node:assert/strict";
import { must } from "../../../../scripts/lab/shell.ts";
import { OWN_DISK } from "../../../support/systemd_host.ts";
import { NODES } from "../../bed/bed.ts";
import { expectServing, INSTALL_OFFICE, type OfficeOptions, UNPROTECT } from "../office.ts";
import { command, expectProtected, testOffice } from "../steps.ts";
import { ADD_TUN, ADD_USER, cutAfterFlush, moveServer, OfficeClients, PROTECT } from "./clients.ts";
import { provideNodeRed, provideServicesRoot } from "./root.ts";
import { SERVICES } from "./services.ts";

/** Docker needs a file system that is no overlay, and the settings of the source's own network. */
const PREPARE_SOURCE = `mkdir -p ${OWN_DISK}/docker /var/lib/docker
  mount --bind ${OWN_DISK}/docker /var/lib/docker; umount ${OWN_DISK}
  mount --bind /proc/sys/net /proc/sys/net; mount -o remount,rw,bind /proc/sys/net`;
/** Every root of the twin has these. */
const USUAL_PACKAGES = "mariadb-server mariadb-server-core cron nginx redis-server";

const clients = new OfficeClients(SERVICES);

async function describeBed(): Promise<OfficeOptions> {
  const root = await provideServicesRoot();
  return {
    roots: { plain: root, client: root },
    diskMib: 3072,
    hostDiskGib: 12,
    prepareBoot: (host) => `${ADD_TUN}\n${host === "plain" ? PREPARE_SOURCE : ""}`,
    install: `rm -r /var/cache/apt/* /var/lib/apt/lists; ${ADD_USER}${INSTALL_OFFICE}`,
  };
}

testOffice("each client finds on a whole server what it has found on the machine", {
  async "the hosts have none of the packages"(bed) {
    const packages = Object.values(SERVICES).flatMap(({ packages }) =>
      packages.match(/\S+/g) ?? []
    );
    for (const node of NODES) {
      await bed.shell(node, `dpkg --remove --force-depends ${USUAL_PACKAGES}`);
      const listed = await bed.rack.must(node, "dpkg --list");
      assert.match(listed, /^ii +pentad /m);
      for (const name of packages) assert.doesNotMatch(listed, new RegExp(`^ii +${name}[ :]`, "m"));
      console.log(`${node} lacks ${packages.join(" ")}`);
    }
  },

  async "on the machine"(bed) {
    await must("cp", "-r", await provideNodeRed(), bed.rack.given);
    await clients.install(bed);
    await expectServing(bed, "source");
    await clients.visit(bed, "installed");
  },

  async "after one command"(bed) {
    const said = await command(bed, "nodeA", PROTECT);
    console.log(`# ${PROTECT}\n${said}`);
    assert.match(said, /ports must be open: .*tcp\/51820/);
    assert.match(said, /kernel settings.*: vm.max_map_count\n.*modules.*: nf_nat_ftp\n/);
    await expectServing(bed, "server");
    await clients.visit(bed, "protected");
    await bed.expectQuiet("nodeA");
  },

  async "after a move"(bed) {
    await moveServer(bed);
    await clients.visit(bed, "moved");
  },

  async "after a power cut"(bed) {
    await cutAfterFlush(bed);
    await clients.visit(bed, "recovered");
  },

  async "after unprotect"(bed) {
    await bed.boot("nodeB");
    await expectProtected(bed, "nodeA");
    const addMount = "mkdir /srv/later; echo /srv/files /srv/later none bind >> /etc/fstab";
    await bed.shell("client", `ssh plain '${addMount}'`);

    console.log(await command(bed, "nodeA", UNPROTECT));
    await bed.shell("plain", "ls /srv/later/recovered");
    await expectServing(bed, "source");
    await clients.visit(bed, "returned");
  },
}, describeBed);
