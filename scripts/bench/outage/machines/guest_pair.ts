/** A pair on which pentad's own QEMU driver runs a guest of one sector, from a replicated disk. @module */
import { GUESTS } from "../../../../tests/host/guests.ts";
import { Bed, type Node, NODES } from "../../../../tests/twin/bed/bed.ts";
import { provideDebianRoot } from "../../../../tests/twin/bed/debian_root.ts";
import type { Answer } from "../answers.ts";
import type { Order } from "../client/client_main.ts";
import { GUEST_FRAME, GUEST_MAC } from "../client/guest_probe.ts";
import { MachinePair } from "./pair.ts";

const SECTOR_BYTES = 512;
const CONFIGURATION = `memory: 32
kvm: 0
vga: none
boot: order=sata0
sata0: disk:guest
net0: rtl8139=${GUEST_MAC},bridge=vmbr0
`;

const PREPARE_NODE = `mount --bind /sys/block /sys/class/block
mkdir /dev/net; mknod -m 666 /dev/net/tun c 10 200
ip link add vmbr0 address $(cat /sys/class/net/eth0/address) up type bridge
for address in $(ip -4 -brief address show eth0 | grep -oE '[0-9.]+/[0-9]+'); do
  ip address add $address dev vmbr0
done
ip address flush dev eth0; ip link set eth0 master vmbr0`;

/** Both hosts share the stand-in's device, so either can write the image. 0.4.0 has no gates. */
const DEFINE = `pentad disk add guest --size 16M
dd if=/given/guest.raw of=$(drbdadm sh-dev guest) bs=1M conv=sync,fsync
pentad ha stop disk:guest --wait 120; pentad ha remove disk:guest
for path in nodes nodes/nodeA nodes/nodeA/qemu-server; do
  pentad config ls $path || pentad config mkdir $path
done
pentad config set nodes/nodeA/qemu-server/100.conf '${CONFIGURATION}'
gate=; ! pentad ha add --help | grep -q -e --network-gate || gate='--network-gate 1'
pentad ha add vm:100 $gate --wait 120`;

export class GuestPair extends MachinePair {
  protected readonly resource = "vm:100";
  protected readonly startLine = "vm-100=request_start";
  protected readonly order: Order = { service: "guest", hosts: [], floating: null, everyMs: 0 };

  /** Forms the pair from the package `deb`. */
  static async open(deb: string): Promise<GuestPair> {
    const bed = await Bed.make({
      root: await provideDebianRoot("qemu-system-x86", "guests"),
      prepareBoot: (host) => NODES.some((node) => node === host) ? PREPARE_NODE : "",
    });
    try {
      await bed.open(deb, []);
      return new GuestPair(bed);
    } catch (error) {
      await bed.close();
      throw error;
    }
  }

  async protect(): Promise<void> {
    const disk = new Uint8Array(3 * SECTOR_BYTES);
    disk.set(GUESTS.talks);
    disk.set([0x55, 0xaa], SECTOR_BYTES - 2);
    disk.set(GUEST_FRAME, 2 * SECTOR_BYTES);
    Deno.writeFileSync(`${this.bed.rack.given}/guest.raw`, disk);

    await this.bed.shell("nodeA", DEFINE);
    await this.bed.shell("nodeB", "");
  }

  /** A guest's own boot begins with its firmware, which runs once pentad has started QEMU. */
  protected readBootTime(host: Node): Promise<number> {
    return this.readJournal([host], "vm-100 started");
  }

  protected readEndTime(): Promise<number> {
    return Promise.reject(new Error("A guest moves live, so it has no pause to measure"));
  }

  protected countLostWrites(answers: readonly Answer[]): Promise<number> {
    const found = answers.at(-1)?.found ?? 0;
    const isLost = (each: Answer) => each.found !== found && (each.written ?? 0) > found;
    return Promise.resolve(answers.filter(isLost).length);
  }
}
