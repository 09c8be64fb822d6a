/**
 * Assigns a processor core to each host of a lab. For every system call and page fault, a host's
 * process and its kernel wake each other up, which is three times as fast on one core as on two.
 *
 * @module
 */

/**
 * Returns a core for each of `hosts` hosts, in turns from the cores that this process may use. The
 * first one is random, so that labs that run at the same time do not all prefer the same core.
 */
export function coresFor(hosts: number): number[] {
  const allowed = allowedCores();
  const first = Math.floor(Math.random() * allowed.length);
  return Array.from({ length: hosts }, (_, at) => allowed[(first + at) % allowed.length] ?? 0);
}

/** Reads this process's affinity, a list such as `0-3,8`; see proc_pid_status(5). */
function allowedCores(): number[] {
  const status = Deno.readTextFileSync("/proc/self/status");
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1] ?? "0";
  return list.split(",").flatMap((range) => {
    const [from = 0, to = from] = range.split("-").map(Number);
    return Array.from({ length: to - from + 1 }, (_, at) => from + at);
  });
}
