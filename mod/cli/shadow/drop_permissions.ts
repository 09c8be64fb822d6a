/**
 * Takes from this process all means to affect the host. From then on, the runtime refuses them to
 * every part of the program, whatever the code says.
 *
 * @module
 */

/**
 * Without `ffi` there are no system calls of pentad's own, and so no watchdog, no reservation, no
 * address and no mount. Files that are already open can still be written.
 */
const POWERS = ["ffi", "net", "write"] as const;

/** Gives up all powers for good. `programs`: the process may still start programs. */
export async function giveUpPowers({ programs }: { readonly programs: boolean }): Promise<void> {
  for (const name of [...POWERS, ...(programs ? [] : ["run"] as const)]) {
    // deno-lint-ignore no-await-in-loop -- each is one call into the runtime
    const { state } = await Deno.permissions.revoke({ name });
    if (state === "granted") throw new Error(`The runtime did not revoke "${name}"`);
  }
}
