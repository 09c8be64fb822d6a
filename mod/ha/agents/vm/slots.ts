/**
 * The PCI addresses of a virtual machine's devices, which are the same as on Proxmox VE. A Linux
 * guest names its network cards after their addresses (`ens18`, `enp6s18`), so a virtual machine
 * that comes from Proxmox VE finds its network again, and an added disk does not rename any network
 * card. All functions are pure.
 *
 * @module
 */

/** A PCI address: a bus and a slot on it. Proxmox VE numbers its buses `pci.0` to `pci.4`. */
interface Slot {
  readonly bus: number;
  readonly slot: number;
}

/**
 * A range of devices of one kind in consecutive PCI slots: device number `first` is in `slot`, the
 * next device is in the next slot, and so on.
 */
interface Run extends Slot {
  readonly first: number;
  readonly count: number;
}

const RUNS: Readonly<Record<string, readonly Run[]>> = {
  scsihw: [{ first: 0, count: 2, bus: 0, slot: 5 }, { first: 2, count: 3, bus: 4, slot: 1 }],
  ahci: [{ first: 0, count: 1, bus: 0, slot: 7 }],
  qga: [{ first: 0, count: 1, bus: 0, slot: 8 }],
  virtio: [{ first: 0, count: 6, bus: 0, slot: 10 }, { first: 6, count: 10, bus: 2, slot: 1 }],
  net: [{ first: 0, count: 6, bus: 0, slot: 18 }, { first: 6, count: 26, bus: 1, slot: 1 }],
  virtioscsi: [{ first: 0, count: 31, bus: 3, slot: 1 }],
};

/** The PCI bridge that provides the bus `pci.4`; it is attached to the bus `pci.1`. */
const FAR_BUS = "pci-bridge,id=pci.4,chassis_nr=5,bus=pci.1,addr=0x1c";

/** Returns QEMU's options for the PCI address of device `number` of this kind. */
export function slotOf(kind: keyof typeof RUNS, number: number): string {
  const run = RUNS[kind]?.find(({ first, count }) => number >= first && number < first + count);
  if (run === undefined) throw new Error(`There is no PCI slot for ${kind}${number}`);
  const slot = run.slot + number - run.first;
  return `bus=pci.${run.bus},addr=0x${slot.toString(16)}`;
}

/**
 * Returns QEMU's options for the PCI bridges of a machine type. `single`: each SCSI disk has a
 * controller of its own; `far`: there are more than two shared SCSI controllers.
 */
export function bridgesOf(
  machine: string,
  { single, far }: { readonly single: boolean; readonly far: boolean },
): string[] {
  const devices = machine.includes("q35") ? q35Bridges() : [
    "pci-bridge,id=pci.1,chassis_nr=1,bus=pci.0,addr=0x1e",
    "pci-bridge,id=pci.2,chassis_nr=2,bus=pci.0,addr=0x1f",
    ...(single ? ["pci-bridge,id=pci.3,chassis_nr=3,bus=pci.0,addr=0x5"] : []),
  ];
  return [...devices, ...(far ? [FAR_BUS] : [])].flatMap((device) => ["-device", device]);
}

/**
 * The PCI bridges of the machine type q35, which has PCI Express. The root ports come first,
 * because the bus numbers depend on the order.
 */
function q35Bridges(): string[] {
  const ports = [1, 2, 3, 4].map((port) =>
    `pcie-root-port,id=ich9-pcie-port-${port},multifunction=on,bus=pcie.0,` +
    `addr=1c.${port - 1},port=${port},chassis=${port}`
  );
  const buses = [0, 1, 2, 3].map((bus) =>
    `pci-bridge,id=pci.${bus},bus=pcidmi,addr=${bus + 1}.0,chassis_nr=${bus + 1}`
  );
  return [...ports, "i82801b11-bridge,id=pcidmi,bus=pcie.0,addr=1e.0", ...buses];
}
