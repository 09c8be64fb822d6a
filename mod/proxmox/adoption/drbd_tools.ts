/** Installs drbd-utils, which the storage needs. Proxmox VE's kernel has the module. @module */
import { adviseInstall, DEBIAN } from "../../base/platform/distribution.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { resultOf } from "../../host/linux/system/command.ts";

const PACKAGE = "drbd-utils";
const BOUNDS = { limitMs: 600_000, bytesMax: 4096, env: { DEBIAN_FRONTEND: "noninteractive" } };
const INSTALL = ["apt-get", "install", "-qq", "--no-install-recommends", "--no-remove"];

/** dpkg puts the configuration file in place last, so an interrupted installation does not count. */
export function hasDrbdTools(): boolean {
  return isThere("/sbin/drbdadm") && isThere("/etc/drbd.conf");
}

/** Returns null on success, and otherwise the cause and the remedy. */
export async function installDrbdTools(): Promise<string | null> {
  if (hasDrbdTools()) return null;
  const run = (...words: readonly string[]) =>
    resultOf(words, BOUNDS).catch((error) => ({ err: messageOf(error) }));

  // Without a subscription, the enterprise repository fails, but Debian's lists are refreshed.
  await run("apt-get", "update", "-qq");
  // After an interruption, apt refuses to work until this has run.
  await run("dpkg", "--configure", PACKAGE);
  const { err } = await run(...INSTALL, "-o", "DPkg::Lock::Timeout=120", PACKAGE);
  if (hasDrbdTools()) return null;

  const why = err.trim().split("\n").at(-1);
  return `${PACKAGE} is NOT installed (${why}); for the storage "pentad", ` +
    `${adviseInstall(DEBIAN, [PACKAGE])} there`;
}
