/** Uses ping(8) from iputils to check whether a host answers a packet of a given size. @module */

const WAIT_SECONDS = 1;

/**
 * True if `host` answers; null if this host has no ping(8). `bytes` is the size of the ICMP
 * payload, which is sent unfragmented.
 */
export async function answersPing(host: string, bytes: number): Promise<boolean | null> {
  const args = ["-n", "-q", "-c", "1", "-W", String(WAIT_SECONDS), "-M", "do"];
  try {
    const child = new Deno.Command("ping", {
      args: [...args, "-s", String(bytes), "--", host],
      stdin: "null",
      stdout: "null",
      stderr: "null",
    });
    return (await child.output()).success;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
