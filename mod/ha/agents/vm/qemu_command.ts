/** Builds QEMU's command line from a virtual machine's definition: a pure function. @module */
import type { VmConfig } from "./config.ts";
import type { DiskBus, VmDisk, VmNet } from "./devices.ts";
import { bridgesOf, slotOf } from "./slots.ts";
import type { BootWish } from "./config_values.ts";
import { emptyDisk } from "./late_disks.ts";

/** The QEMU program, which is found through PATH. */
export const QEMU = "qemu-system-x86_64";
/**
 * The UEFI firmware in Debian's ovmf package, keyed by flash size: the code image, the size of the
 * variable store in bytes, and the template for the variable store.
 */
const FIRMWARE = {
  "4m": {
    code: "/usr/share/OVMF/OVMF_CODE_4M.fd",
    variablesBytes: 540_672,
    initial: "/usr/share/OVMF/OVMF_VARS_4M.fd",
  },
  "2m": {
    code: "/usr/share/OVMF/OVMF_CODE.fd",
    variablesBytes: 131_072,
    initial: "/usr/share/OVMF/OVMF_VARS.fd",
  },
} as const;

/** The facts about the host that are needed to build the command line. */
export interface VmGround {
  readonly vmid: number;
  /** True if KVM is available. */
  readonly kvm: boolean;
  /** Path prefix for the virtual machine's sockets. */
  readonly sockets: string;
  /**
   * The size in bytes, keyed by path, of each disk that is attached only once a live migration has
   * finished.
   */
  readonly late?: ReadonlyMap<string, number>;
  /** The paths of the disks that QEMU opens with `aio=io_uring`; see `write_through.ts`. */
  readonly ioUring?: readonly string[];
  /** True to discard the guest's disk writes (QEMU's `snapshot=on`), as in a boot test. */
  readonly isThrownAway?: boolean;
}

/** Path of the socket on which QEMU's monitor listens. */
export function monitorPath(sockets: string): string {
  return `${sockets}.qmp`;
}

/**
 * Name of the host's TAP interface for a virtual machine's network card. At most 15 characters, as
 * in linux/if.h.
 */
export function tapName(vmid: number, { at }: Pick<VmNet, "at">): string {
  return `tap${vmid}i${at}`;
}

/**
 * Returns the QEMU command line. The virtual machine starts paused, so that its network cards can
 * be connected before it runs.
 */
export function vmCommand(config: VmConfig, ground: VmGround): readonly string[] {
  const { vmid, kvm, sockets } = ground;
  const { cores, memoryMib, name, vga, args } = config;
  const helped = kvm && config.kvm;
  const boots = bootIndexes(config);
  const single = config.controller === SINGLE;
  return [
    QEMU,
    ...["-name", `guest=${quoteOption(name ?? `vm-${vmid}`)}`],
    ...["-nodefaults", "-no-user-config", "-display", "none", "-S"],
    ...["-machine", `${config.machine},accel=${helped ? "kvm:tcg" : "tcg"}`],
    ...["-cpu", cpuOf(config, helped)],
    ...["-smp", `${cores * config.sockets},sockets=${config.sockets},cores=${cores}`],
    ...["-m", `${memoryMib}M`],
    // If the guest panics, make QEMU pause rather than exit, so that the next health check can
    // report the panic.
    ...["-action", "panic=pause"],
    ...["-qmp", `unix:${quoteOption(monitorPath(sockets))},server=on,wait=off`],
    ...clockOf(config),
    ...(config.uuid === null ? [] : ["-smbios", `type=1,uuid=${config.uuid}`]),
    ...firmwareOf(config, ground),
    ...["-vga", vga],
    ...bridgesOf(config.machine, {
      single,
      far: !single && config.disks.some((disk) => disk.bus === "scsi" && hostOf(disk, config) >= 2),
    }),
    ...controllersOf(config),
    ...config.disks.flatMap((disk) =>
      diskOf(disk, { config, ground, boot: boots.get(keyOf(disk)) })
    ),
    ...config.nets.flatMap((net) => netOf(net, { vmid, boot: boots.get(`net${net.at}`) })),
    ...[...config.serials].flatMap(([at, to]) => serialOf(at, to, sockets)),
    ...(config.agent ? agentOf(sockets) : []),
    ...args,
  ];
}

/**
 * Escapes a value for QEMU's options, in which a comma ends a value and two commas stand for one.
 */
export function quoteOption(text: string): string {
  return text.replaceAll(",", ",,");
}

function cpuOf({ cpu: { type, flags } }: VmConfig, kvm: boolean): string {
  // The CPU type `host` requires KVM, so fall back to `max` without it.
  const given = type === "host" && !kvm ? "max" : type;
  const name = given ?? (kvm ? "kvm64" : "qemu64");
  // Windows 8.1 and later do not start without the flags lahf_lm and sep, and QEMU's kvm64 model
  // has neither.
  const usual = name === "kvm64" ? ["+lahf_lm", "+sep"] : [];
  return [name, ...usual.filter((flag) => !flags.includes(flag.replace("+", "-"))), ...flags].join(
    ",",
  );
}

/**
 * Options for the hardware clock. Windows keeps the clock in local time, and loses timer ticks
 * unless QEMU delivers missed ticks slowly.
 */
function clockOf({ windows, localtime }: VmConfig): string[] {
  const base = localtime ?? windows ? ["base=localtime"] : [];
  const drift = windows ? ["driftfix=slew"] : [];
  const words = [...base, ...drift];
  return words.length === 0 ? [] : ["-rtc", words.join(",")];
}

/** Returns the file with the code of the UEFI firmware; null if the machine does not use it. */
export function firmwareCode({ bios, firmware }: VmConfig): string | null {
  return bios === "ovmf" && firmware !== null ? FIRMWARE[firmware.flash].code : null;
}

/** Returns the size of the firmware's variable store, in bytes. */
export function flashBytes({ firmware }: VmConfig): number {
  return FIRMWARE[firmware?.flash ?? "4m"].variablesBytes;
}

/** Returns the QEMU options that specify the backing file or device of the disk `key`. */
function contentOf(path: string, key: string, { late, isThrownAway }: VmGround): string {
  const bytes = late?.get(path);
  if (bytes !== undefined) return emptyDisk(key, bytes);
  return `file=${quoteOption(path)}${isThrownAway === true ? ",snapshot=on" : ""}`;
}

function firmwareOf({ bios, firmware }: VmConfig, ground: VmGround): string[] {
  if (bios !== "ovmf" || firmware === null) return [];
  const { path, format, flash } = firmware;
  const { code, variablesBytes } = FIRMWARE[flash];
  // Expose only as much of the EFI disk as the firmware's variable store needs: the volume is
  // larger, and the firmware locates its variables by the size of the flash device.
  const size = format === "raw" ? `,size=${variablesBytes}` : "";
  return [
    ...["-drive", `if=pflash,unit=0,format=raw,readonly=on,file=${code}`],
    ...[
      "-drive",
      `if=pflash,unit=1,format=${format}${size},${contentOf(path, "efidisk0", ground)}`,
    ],
  ];
}

/**
 * Returns the command that copies the template `initial` to the EFI disk (`efidisk0`) if that disk
 * is all zeros; null if there is no EFI disk to initialize. A blank disk has no UEFI variable
 * store, so the firmware would silently lose its variables, including the boot order, at each stop.
 */
export function prepareVariables(
  { bios, firmware }: Pick<VmConfig, "bios" | "firmware">,
  initial?: string,
): readonly string[] | null {
  if (bios !== "ovmf" || firmware === null || firmware.format !== "raw") return null;
  const { variablesBytes, initial: usual } = FIRMWARE[firmware.flash];
  const script = 'cmp -s -n "$1" "$3" /dev/zero || exit 0; ' +
    'exec dd if="$2" of="$3" conv=notrunc,fsync status=none';
  return ["sh", "-c", script, "sh", String(variablesBytes), initial ?? usual, firmware.path];
}

function keyOf({ bus, at }: VmDisk): string {
  return `${bus}${at}`;
}

/** Maps each device to its position in the boot order. */
function bootIndexes(config: VmConfig): ReadonlyMap<string, number> {
  const wish: BootWish = config.boot ?? { by: "class", classes: ["disk", "cdrom", "net"] };
  const all = {
    disk: config.disks.filter(({ media }) => media === "disk").map(keyOf),
    cdrom: config.disks.filter(({ media }) => media === "cdrom").map(keyOf),
    net: config.nets.map(({ at }) => `net${at}`),
  };
  const devices = wish.by === "order" ? wish.devices : wish.classes.flatMap((each) => all[each]);
  return new Map([...new Set(devices)].map((device, at) => [device, 100 + at]));
}

/** The SCSI controller type that gives each disk its own controller. */
const SINGLE = "virtio-scsi-single";
const CONTROLLERS: Readonly<Record<string, string>> = {
  lsi: "lsi53c895a",
  [SINGLE]: "virtio-scsi-pci",
};
/**
 * Maximum number of disks on an LSI controller, whose SCSI bus has seven addresses besides the
 * controller's own.
 */
const LSI_PLACES = 7;

/** Number of the controller to which a SCSI disk is attached. */
function hostOf({ at }: VmDisk, { controller }: VmConfig): number {
  if (controller === SINGLE) return at;
  return controller.startsWith("lsi") ? Math.floor(at / LSI_PLACES) : 0;
}

function hostName(number: number, { controller }: VmConfig): string {
  return `${controller === SINGLE ? "virtioscsi" : "scsihw"}${number}`;
}

function controllersOf(config: VmConfig): string[] {
  const uses = (bus: DiskBus) => config.disks.filter((disk) => disk.bus === bus);
  const numbers = new Set(uses("scsi").map((disk) => hostOf(disk, config)));
  const type = CONTROLLERS[config.controller] ?? config.controller;
  const kind = config.controller === SINGLE ? "virtioscsi" : "scsihw";
  return [
    ...[...numbers].flatMap((number) => [
      "-device",
      `${type},id=${hostName(number, config)},${slotOf(kind, number)}`,
    ]),
    ...(uses("sata").length > 0 ? ["-device", `ahci,id=ahci0,${slotOf("ahci", 0)}`] : []),
  ];
}

function diskOf(
  disk: VmDisk,
  { config, ground, boot }: {
    readonly config: VmConfig;
    readonly ground: VmGround;
    readonly boot: number | undefined;
  },
): string[] {
  const key = keyOf(disk);
  const { path, format, cache, serial } = disk;
  const isOpened = path !== null && ground.late?.has(path) !== true;
  const drive = [
    ...(path === null ? [] : [contentOf(path, key, ground)]),
    ...["if=none", `id=drive-${key}`, `media=${disk.media}`],
    ...(path === null ? [] : [`format=${format}`, `cache=${cache}`]),
    ...(isOpened && ground.ioUring?.includes(path) ? ["aio=io_uring"] : []),
    ...(disk.discard ? ["discard=on"] : []),
    ...(disk.readonly ? ["readonly=on"] : []),
  ];
  const device = [
    ...deviceOf(disk, config),
    `drive=drive-${key}`,
    `id=${key}`,
    ...(serial === null ? [] : [`serial=${serial}`]),
    ...(boot === undefined ? [] : [`bootindex=${boot}`]),
  ];
  return ["-drive", drive.join(","), "-device", device.join(",")];
}

function deviceOf(disk: VmDisk, config: VmConfig): string[] {
  const { bus, at, media } = disk;
  const kind = media === "cdrom" ? "cd" : "hd";
  switch (bus) {
    case "virtio":
      return ["virtio-blk-pci", slotOf("virtio", at)];
    case "scsi": {
      const on = `bus=${hostName(hostOf(disk, config), config)}.0`;
      // Use the same SCSI addresses as Proxmox VE, so that imported guests find their disks.
      const byId = /^(lsi|pvscsi)/.test(config.controller);
      const place = byId
        ? [`scsi-id=${config.controller.startsWith("lsi") ? at % LSI_PLACES : at}`]
        : ["channel=0", "scsi-id=0", `lun=${at}`];
      return [`scsi-${kind}`, on, ...place];
    }
    case "sata":
      return [`ide-${kind}`, `bus=ahci0.${at}`];
    case "ide":
      // For IDE disks, QEMU's `q35` machine has six ports with one disk each, whereas its `pc`
      // machine has two buses with two disks each.
      return config.machine.includes("q35")
        ? [`ide-${kind}`, `bus=ide.${at}`]
        : [`ide-${kind}`, `bus=ide.${at >> 1}`, `unit=${at & 1}`];
  }
}

function netOf(
  net: VmNet,
  { vmid, boot }: { readonly vmid: number; readonly boot: number | undefined },
): string[] {
  const id = `net${net.at}`;
  const way = net.bridge === null
    ? `user,id=${id}`
    : `tap,id=${id},ifname=${tapName(vmid, net)},script=no,downscript=no`;
  const turn = boot === undefined ? "" : `,bootindex=${boot}`;
  const device = `${net.model},mac=${net.mac},netdev=${id},id=${id},${
    slotOf("net", net.at)
  }${turn}`;
  return ["-netdev", way, "-device", device];
}

function serialOf(at: number, to: string, sockets: string): string[] {
  const id = `serial${at}`;
  const way = to === "socket"
    ? `socket,id=${id},path=${quoteOption(`${sockets}.${id}`)},server=on,wait=off`
    : `serial,id=${id},path=${to}`;
  return ["-chardev", way, "-device", `isa-serial,chardev=${id}`];
}

function agentOf(sockets: string): string[] {
  const path = quoteOption(`${sockets}.qga`);
  return [
    ...["-chardev", `socket,id=qga0,path=${path},server=on,wait=off`],
    ...["-device", `virtio-serial-pci,id=qga,${slotOf("qga", 0)}`],
    ...["-device", "virtserialport,chardev=qga0,name=org.qemu.guest_agent.0"],
  ];
}
