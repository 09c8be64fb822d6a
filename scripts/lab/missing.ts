/** Whether this machine can run the lab. @module */
import { hasWideRegisters } from "./wide_registers.ts";

/** Programs that the lab calls, with the Debian package of each. */
const PROGRAMS: readonly (readonly [program: string, package_: string])[] = [
  ["linux.uml", "user-mode-linux"],
  ["ip", "iproute2"],
  ["nft", "nftables"],
  ["nsenter", "util-linux"],
  ["taskset", "util-linux"],
  ["mkfs.ext4", "e2fsprogs"],
  ["ssh", "openssh-client"],
  ["sshd", "openssh-server"],
  ["modprobe", "kmod"],
  ["iscsiadm", "open-iscsi"],
  ["tgtd", "tgt"],
  ["sg_persist", "sg3-utils"],
  ["dmsetup", "dmsetup"],
  ["rsync", "rsync"],
  ["perl", "perl-base"],
];
/**
 * Directories in which Debian puts administration programs; not all of these directories are in
 * every user's PATH.
 */
const FOLDERS = ["/usr/sbin", "/usr/bin", "/sbin", "/bin", "/usr/local/sbin", "/usr/local/bin"];

/** Why the lab cannot run here; null if it can. */
export function labMissing(): string | null {
  if (Deno.uid() !== 0) return "not root";
  if (Deno.build.arch !== "x86_64") return `no user-mode kernel for ${Deno.build.arch}`;
  const missing = PROGRAMS.filter(([program]) => !found(program)).map(([, name]) => name);
  if (hasWideRegisters() && !found("gcc")) missing.push("gcc", "libc6-dev");
  if (missing.length > 0) return `not installed: ${missing.join(" ")}`;
  if (!exists("/dev/net/tun")) return "no /dev/net/tun";
  return null;
}

function found(program: string): boolean {
  return FOLDERS.some((folder) => exists(`${folder}/${program}`));
}

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}
