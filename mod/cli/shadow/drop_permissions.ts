/**
 * Revokes all permissions that would let this process affect the host. From then on, the runtime
 * denies them to every part of the program, whatever the code attempts.
 *
 * @module
 */

/**
 * The permissions to revoke. Without `ffi`, pentad cannot make its own system calls, so it cannot
 * use a watchdog, reserve a disk, add an address or mount anything. Files that are already open can
 * still be written.
 */
const POWERS = ["ffi", "net", "write"] as const;

/**
 * Permanently drops the permissions for native calls, networking and writing files. If `programs`
 * is true, the process may still start programs.
 */
export async function giveUpPowers({ programs }: { readonly programs: boolean }): Promise<void> {
  for (const name of [...POWERS, ...(programs ? [] : ["run"] as const)]) {
    // deno-lint-ignore no-await-in-loop -- each is one call into the runtime
    const { state } = await Deno.permissions.revoke({ name });
    if (state === "granted") throw new Error(`The runtime did not revoke "${name}"`);
  }
}
