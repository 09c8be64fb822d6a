/**
 * Reboots this host in an orderly way: systemd stops all services, this daemon included.
 *
 * @module
 */

const LIMIT_MS = 30_000;

/**
 * Asks systemd to reboot this host. Returns null if systemd accepted the request, or else the
 * reason.
 */
export async function rebootHost(): Promise<string | null> {
  try {
    await Deno.stat("/run/systemd/system");
    const { success, stderr } = await new Deno.Command("systemctl", {
      args: ["reboot", "--no-wall"],
      ...{ stdin: "null", stdout: "null", stderr: "piped", env: { LC_ALL: "C" } },
      signal: AbortSignal.timeout(LIMIT_MS),
    }).output();
    return success ? null : new TextDecoder().decode(stderr).trim().slice(0, 300);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
