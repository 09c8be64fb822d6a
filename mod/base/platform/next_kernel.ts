/**
 * A host may run for months after an upgrade has installed a kernel that cannot serve its disks.
 * `update` and the standing verdict both use these scripts to find that out before the boot. Pure.
 *
 * @module
 */

const PROXMOX_PINS = ["/etc/kernel/next-boot-pin", "/etc/kernel/proxmox-boot-pin"];
const GRUB_STATE = "/boot/grub/grubenv";
const GRUB_MENU = "/boot/grub/grub.cfg";

/** The choice of the kernel changes only if one of these does. */
export const BOOT_PATHS: readonly string[] = ["/boot", ...PROXMOX_PINS, GRUB_STATE, GRUB_MENU];

/**
 * Sets `$kernel` to the one that Proxmox VE or GRUB is told to boot, or else to the newest. One that
 * was already there at the last boot has been passed over on purpose. `$kernel` is empty if /boot does
 * not tell, as in a container, and `$new_kernel` also if a boot would change nothing.
 */
export const FIND_NEXT_KERNEL = `
list_kernels() { find /boot/ -maxdepth 1 -name 'vmlinuz-*' "$@" | sed 's|^/boot/vmlinuz-||'; }
running=$(uname -r)
booted=$(TZ=UTC systemctl show --value --property=UserspaceTimestamp || echo now)
pins=$(
  grep -hs . ${PROXMOX_PINS.join(" ")} || :
  grep -s '^next_entry=' ${GRUB_STATE} || :
  ! grep -qs 'set default=.*saved_entry' ${GRUB_MENU} || grep -s '^saved_entry=' ${GRUB_STATE} || :
  grep -s '^ *set default=' ${GRUB_MENU} || :
)
pinned=$(echo "$pins" | grep -oF "$(list_kernels; echo "$running")" | head -n 1)
newest=$(list_kernels '(' -newerct "$booted" -o -name "vmlinuz-$running" ')' | sort -V | tail -n 1)
kernel=\${pinned:-$newest}
new_kernel=$kernel
if [ "$kernel" = "$running" ]; then
  new_kernel=$([ -n "$pinned" ] || list_kernels -newerct "$booted" -name "vmlinuz-$running")
fi`;

/** Succeeds if `$kernel` has no DRBD, or one that states a version which pentad cannot drive. */
export const LACKS_DRBD = `{
  command -v modinfo > /dev/null &&
    { modinfo -k "$kernel" -F version drbd || echo none; } | grep -qvE '^(8\\.4\\.|$)'
}`;

export const POOL_MODULE = "dm-thin-pool";

/** Succeeds if `$kernel` could not mount a disk with snapshots. */
export const LACKS_POOL = `{
  command -v modinfo > /dev/null && ! modinfo -k "$kernel" ${POOL_MODULE} > /dev/null
}`;
