/** How to ask systemd whether it holds the watchdog, and how to make it let go. Pure. @module */

export const SHOW_WATCHDOG = ["systemctl", "show", "--value", "--property=RuntimeWatchdogUSec"];

const DROP_IN = "/etc/systemd/system.conf.d/zz-pentad.conf";

/** A drop-in overrides system.conf, and Raspberry Pi OS has one. The last by name wins. */
export const FREE_WATCHDOG = String.raw`run printf '[Manager]\nRuntimeWatchdogSec=off\n' | ` +
  `install -D -m 644 /dev/stdin ${DROP_IN}, and reboot without any systemd.watchdog_sec on the ` +
  "kernel's command line";

/** Returns null for a value that leaves the watchdog alone. */
export function parseWatchdogTimeout(value: string): string | null {
  return /^(off|0[a-z]*|)$/.test(value.trim()) ? null : value.trim();
}
