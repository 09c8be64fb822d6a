/** Processor time of processes, from /proc/PID/stat; see proc_pid_stat(5). @module */

/** Clock ticks per second in `/proc`, on every Linux system that Deno runs on. */
const TICKS_SECOND = 100;

/** Processor time in seconds: of a process itself, and of its children that have exited. */
export interface ProcessorTime {
  readonly own: number;
  readonly ended: number;
}

/** Returns the processor time of a process; zeros if it has exited. */
export function processorTime(pid: number): ProcessorTime {
  let stat = "";
  try {
    stat = Deno.readTextFileSync(`/proc/${pid}/stat`);
  } catch {
    // The process has exited.
  }
  // The process name, which comes before these fields, may itself contain `) `, so the fields start
  // after the last `) `.
  const fields = stat.replace(/^.*\) /s, "").split(" ");
  const [user = 0, system = 0, endedUser = 0, endedSystem = 0] = fields.slice(11, 15).map(Number);
  return { own: (user + system) / TICKS_SECOND, ended: (endedUser + endedSystem) / TICKS_SECOND };
}
