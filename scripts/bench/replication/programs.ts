/** What the throwaway servers of this benchmark share. @module */

/** Returns what a program prints, and throws if it fails. */
export async function runProgram(program: string, options: Deno.CommandOptions): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(program, options).output();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`${program} ${options.args?.join(" ")}: ${decoder.decode(stderr)}`);
  return decoder.decode(stdout);
}

/** Returns a TCP port that is free on loopback. */
export function findFreePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}
