/** The guests that a run makes: what they are made of, and their removal. @module */
import { nameProgram } from "../../mod/base/proxmox/drives.ts";
import { GUESTS } from "../../tests/host/guests.ts";
import { refuseArguments } from "../usage.ts";
import type { Cluster } from "./cluster.ts";
import { awaitGuests, type Guest, listGuests } from "./guests.ts";
import { takeInventory } from "./inventory.ts";

export const GUEST_NAME = "pentad-compare";
export const IMAGE = "counter.raw";
/** A small emulated machine without a network, which any two hosts can exchange. */
export const MACHINE =
  `--name ${GUEST_NAME} --memory 32 --balloon 0 --kvm 0 --vga none --tablet 0 --scsihw virtio-scsi-pci`;
/** With these options of QEMU, the first instruction halts, so no firmware runs. The address wraps. */
export const HALT =
  "-device loader,addr=0x7c00,data=0xf4,data-len=1 -device loader,addr=0x17c00,cpu-num=0";

/** Returns how `qm` and `pct` ask for a new volume. */
export function newVolume(storage: string, mib: number): string {
  return `${storage}:${mib / 1024}`;
}

/** Announces the plan, and exits unless the range of VMIDs is free and the user agrees. */
export async function claimRange(
  cluster: Cluster,
  plan: string,
  isConfirmed: boolean,
): Promise<void> {
  const { volumes } = await takeInventory(cluster);
  const [taken] = [...(await listGuests(cluster)).values(), ...volumes];
  if (taken !== undefined) {
    refuseArguments(
      `${taken.id} is among the VMIDs ${cluster.range}; choose others with --first-id`,
    );
  }

  console.log(
    `${plan}\nIt uses the free VMIDs ${cluster.range} and ${cluster.folder}, and removes what it has made.`,
  );
  if (!isConfirmed && !confirm("Continue?")) refuseArguments("nothing was changed; --yes confirms");
  // This fails if somebody else has made the directory.
  for (const host of cluster.hosts) await host.must(`mkdir -m 755 ${cluster.folder}`);
}

export async function writeImage({ hosts, folder }: Cluster): Promise<void> {
  const sector = new Uint8Array(512);
  sector.set(GUESTS.counts);
  sector.set([0x55, 0xaa], 510);
  const encoded = btoa(String.fromCharCode(...sector));
  const path = `${folder}/${IMAGE}`;
  for (const host of hosts) {
    await host.must(
      `echo ${encoded} | base64 -d > ${path} && truncate -s 4M ${path} && sync -f ${path}`,
    );
  }
}

/** Removes these guests and their volumes, in whatever state they are. Returns what is left. */
export async function removeGuests(cluster: Cluster, vmids: readonly number[]): Promise<string[]> {
  const listOwn = async () =>
    [...(await listGuests(cluster)).values()].filter(({ vmid }) => vmids.includes(vmid));
  const forEachGuest = async (act: (guest: Guest) => Promise<unknown>) => {
    const guests = await listOwn();
    await Promise.all(cluster.hosts.map(async ({ name }) => {
      for (const guest of guests.filter(({ node }) => node === name)) await act(guest);
    }));
  };
  const destroy = (guest: Guest) =>
    cluster.host(guest.node).run(`${nameProgram(guest)} destroy ${guest.vmid} --purge 1`);
  await forEachGuest((guest) => stopGuest(cluster, guest));
  await forEachGuest(destroy);
  // On ZFS, a template can go only after its clones.
  await forEachGuest(destroy);
  const guests = await listOwn();
  if (guests.length > 0) return guests.map(({ id }) => id);

  const listVolumes = async () =>
    (await takeInventory(cluster)).volumes.filter(({ vmid }) => vmids.includes(vmid));
  for (const { id, copies: [copy] } of await listVolumes()) {
    await cluster.host(copy?.node ?? cluster.first.name).run(`pvesm free ${id}`);
  }
  return (await listVolumes()).map(({ id }) => id);
}

export async function removeFolder({ hosts, folder }: Cluster): Promise<void> {
  for (const host of hosts) await host.must(`rm -rf --one-file-system ${folder}`);
}

async function stopGuest(cluster: Cluster, guest: Guest): Promise<void> {
  const { id, vmid, node, ha, definition } = guest;
  const host = cluster.host(node);
  if (ha !== undefined) {
    await host.run(`ha-manager remove ${id}`);
    await awaitGuests(cluster, (guests) => guests.get(vmid)?.ha && `${id} is still in HA`);
  }
  if (/^lock:/m.test(definition)) await host.run(`${nameProgram(guest)} unlock ${vmid}`);
  if (guest.isRunning || guest.isBusy) await host.run(`${nameProgram(guest)} stop ${vmid}`);
}
