/**
 * Parsers for single values in a virtual machine's definition. Their error messages say which
 * values are valid.
 *
 * @module
 */
import { splitWords } from "../../../base/text/words.ts";

/** A parsed value, or an error message that says why it is invalid. */
export type Read<Value> = { readonly value: Value } | { readonly why: string };

/** What the virtual machine boots from: devices by name, or kinds of devices. */
export type BootWish =
  | { readonly by: "order"; readonly devices: readonly string[] }
  | { readonly by: "class"; readonly classes: readonly ("disk" | "cdrom" | "net")[] };

/** A processor model: QEMU's name for it (if null, pentad's default), and flags such as `+aes`. */
export interface VmCpu {
  readonly type: string | null;
  readonly flags: readonly string[];
}

const MEMORY_MIB = { least: 16, most: 4 * 1024 * 1024 };
const ARGS_MAX = 128;
const DEVICE = /^(scsi|virtio|ide|sata|net)\d{1,2}$/;
/** What the letters in Proxmox VE's `boot: cdn` stand for. */
const CLASSES: ReadonlyMap<string, "disk" | "cdrom" | "net"> = new Map([
  ["c", "disk"],
  ["d", "cdrom"],
  ["n", "net"],
]);
const V2 = ["+popcnt", "+pni", "+sse4.1", "+sse4.2", "+ssse3"];
const V3 = ["+avx", "+avx2", "+bmi1", "+bmi2", "+f16c", "+fma", "+abm", "+movbe", "+xsave"];
const V4 = ["+avx512f", "+avx512bw", "+avx512cd", "+avx512dq", "+avx512vl"];
/**
 * The processor flags that each level of the x86-64 psABI adds to `qemu64`. QEMU itself has no
 * names for these levels.
 */
const LEVELS: ReadonlyMap<string, readonly string[]> = new Map([
  ["x86-64-v2", V2],
  ["x86-64-v2-AES", [...V2, "+aes"]],
  ["x86-64-v3", [...V2, "+aes", ...V3]],
  ["x86-64-v4", [...V2, "+aes", ...V3, ...V4]],
]);

/**
 * Parses a Proxmox VE property string: `key=value,…`. If the first value has no key, its key is
 * `first`.
 */
export function readProperties(text: string, first: string): ReadonlyMap<string, string> | string {
  const found = new Map<string, string>();
  for (const [at, part] of text.split(",").entries()) {
    const equals = part.indexOf("=");
    if (equals < 0 && at > 0) return `"${part}" is not key=value`;
    const key = equals < 0 ? first : part.slice(0, equals).trim();
    if (!/^[A-Za-z0-9][\w-]*$/.test(key)) return `"${part}" is not key=value`;
    if (found.has(key)) return `"${key}" appears twice`;
    found.set(key, (equals < 0 ? part : part.slice(equals + 1)).trim());
  }
  return found;
}

export function readNumber(
  text: string,
  { least, most }: { readonly least: number; readonly most: number },
): Read<number> {
  const value = /^\d{1,9}$/.test(text) ? Number(text) : -1;
  return value >= least && value <= most
    ? { value }
    : { why: `"${text}" is not a number from ${least} to ${most}` };
}

export function readSwitch(text: string): Read<boolean> {
  if (["1", "on", "yes", "true"].includes(text)) return { value: true };
  if (["0", "off", "no", "false"].includes(text)) return { value: false };
  return { why: `"${text}" is neither 1 nor 0` };
}

export function readOneOf<Word extends string>(text: string, words: readonly Word[]): Read<Word> {
  const value = words.find((word) => word === text);
  return value === undefined ? { why: `"${text}" is not one of ${words.join(", ")}` } : { value };
}

export function readName(text: string): Read<string> {
  return /^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,253}[A-Za-z0-9])?$/.test(text)
    ? { value: text }
    : { why: `"${text.slice(0, 60)}" is not a valid DNS name` };
}

/** Parses the memory size in MiB: a number, or `current=N`. */
export function readMemory(text: string): Read<number> {
  return readNumber(text.replace(/^current=/, ""), MEMORY_MIB);
}

/** Parses a QEMU machine type. Only QEMU itself knows whether the type exists. */
export function readMachine(text: string): Read<string> {
  const [first = ""] = text.split(",");
  const type = first.replace(/^type=/, "").replace(/\+pve\d+$/, "");
  return /^(pc|q35|pc-(i440fx|q35)-\d{1,2}\.\d{1,2})$/.test(type)
    ? { value: type }
    : { why: `"${type}" is not one of pc, q35, pc-i440fx-VERSION, pc-q35-VERSION` };
}

export function readCpu(text: string): Read<VmCpu> {
  const properties = readProperties(text, "cputype");
  if (typeof properties === "string") return { why: properties };
  const type = properties.get("cputype") ?? "";
  if (type.startsWith("custom-")) {
    return { why: `"${type}" exists only in Proxmox VE; use a QEMU processor type` };
  }
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(type)) return { why: `"${type}" is not a valid CPU type` };
  const flags = (properties.get("flags") ?? "").split(";").filter((flag) => flag !== "");
  // `nested-virt` is Proxmox VE's name for the processor's support for nested virtual machines.
  const nested = flags.findIndex((flag) => /^[+-]nested-virt$/.test(flag));
  if (nested >= 0) {
    const [flag = ""] = flags.splice(nested, 1);
    if (type !== "host") {
      return {
        why: `"${flag}" works only with CPU type host here; otherwise specify +vmx (Intel) or ` +
          `+svm (AMD)`,
      };
    }
  }
  const odd = flags.find((flag) => !/^[+-][a-z0-9][a-z0-9_.-]{0,31}$/.test(flag));
  if (odd !== undefined) {
    return { why: `"${odd}" is not a valid CPU flag (for example, +aes or -pcid)` };
  }
  const level = LEVELS.get(type);
  return level === undefined
    ? { value: { type, flags } }
    : { value: { type: "qemu64", flags: [...level, ...flags] } };
}

/**
 * Parses the boot order, for example `order=scsi0;net0`, or `cdn` with one letter for each kind of
 * device. Null means the default order.
 */
export function readBoot(text: string): Read<BootWish | null> {
  if (text === "") return { value: null };
  const letters = /^(?:legacy=)?([acdn]{1,4})$/.exec(text)?.[1];
  if (letters !== undefined) {
    const classes = [...letters].flatMap((letter) => CLASSES.get(letter) ?? []);
    return { value: { by: "class", classes } };
  }
  const properties = readProperties(text, "legacy");
  if (typeof properties === "string") return { why: properties };
  const order = properties.get("order");
  if (order === undefined) return { why: `"${text}" has no order=DEVICE;DEVICE` };
  const devices = order.split(";").filter((device) => device !== "");
  const odd = devices.find((device) => !DEVICE.test(device));
  return odd === undefined
    ? { value: { by: "order", devices } }
    : { why: `"${odd}" is not a valid boot device (for example, scsi0 or net0)` };
}

/**
 * Parses the `agent` setting, such as `1,type=virtio`. Returns whether the QEMU guest agent is
 * enabled, and ignores the other options.
 */
export function readAgent(text: string): Read<boolean> {
  const properties = readProperties(text, "enabled");
  if (typeof properties === "string") return { why: properties };
  return readSwitch(properties.get("enabled") ?? "0");
}

/**
 * Splits `args` as Proxmox VE does (Perl's Text::ParseWords): in double quotes, a backslash escapes
 * every character.
 */
export function readArgs(text: string): Read<readonly string[]> {
  const words = splitWords(text, /[^]/);
  if (words === null) return { why: "a quote is not closed" };
  return words.length > ARGS_MAX ? { why: `more than ${ARGS_MAX} words` } : { value: words };
}

export function readSerial(key: string, text: string): Read<string> {
  if (!/^serial[0-3]$/.test(key)) return { why: "only serial0 to serial3 exist" };
  return text === "socket" || /^\/dev\/[\w./-]{1,100}$/.test(text)
    ? { value: text }
    : { why: `"${text}" is neither "socket" nor a device like /dev/ttyS0` };
}
