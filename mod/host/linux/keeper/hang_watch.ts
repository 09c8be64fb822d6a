/**
 * Kills a hung daemon early enough for systemd to start the next one within the lease. That is always
 * safe, because a daemon may crash at any moment. `hang_verdict.ts` tells hung from slow.
 *
 * @module
 */
import { formatMillis, type Millis } from "../../../base/time.ts";
import { boottime, SIGKILL } from "../../ffi/pidfd.ts";
import { textOnce } from "../fs/polled.ts";
import { readProcFile, UNREAD } from "../process/proc_file.ts";
import { pause, signalPentad } from "../process/process_tracker.ts";
import { type DaemonPulse, readPulse } from "./daemon_pulse.ts";
import { type DaemonSample, judgeSilence, SAMPLE_MS, SUSPECT_MS } from "./hang_verdict.ts";

/** What the watch needs from the keeper. */
export interface HangWatchOptions {
  readonly run: string;
  /** When the daemon's last message arrived. */
  readonly heardAt: () => Millis;
  readonly log: (text: string) => void;
}

/** Watches each daemon of a run directory, for as long as this process lives. */
export async function watchForHangs(options: HangWatchOptions): Promise<never> {
  let judgedAt: Millis | null = null;
  for (;;) {
    const pulse = readLatestSign(options);
    if (pulse === null || pulse.at === judgedAt) await pause(SUSPECT_MS);
    else if (boottime() < pulse.at + SUSPECT_MS) await pause(pulse.at + SUSPECT_MS - boottime());
    else {
      judgedAt = pulse.at;
      // SIGKILL also ends a stopped process, and writes no core dump, which would take seconds.
      if (await isHung(pulse, options) && await signalPentad(pulse, SIGKILL)) {
        options.log(`ended hung daemon ${pulse.pid} after ${formatMillis(boottime() - pulse.at)}`);
      }
    }
  }
}

/** A message counts too, because a daemon that is out of file descriptors cannot write its pulse. */
function readLatestSign({ run, heardAt }: HangWatchOptions): DaemonPulse | null {
  const pulse = readPulse(run);
  return pulse && { ...pulse, at: Math.max(pulse.at, heardAt()) };
}

async function isHung(pulse: DaemonPulse, options: HangWatchOptions): Promise<boolean> {
  const samples: DaemonSample[] = [];
  for (;;) {
    const next = pause(SAMPLE_MS);
    const sample = await sampleDaemon(pulse).catch(() => null);
    if (sample === null || readLatestSign(options)?.at !== pulse.at) return false;

    samples.push(sample);
    const verdict = judgeSilence(samples, pulse.startupMs);
    if (verdict !== "undecided") return verdict === "hung";
    await next;
  }
}

async function sampleDaemon({ pid, at }: DaemonPulse): Promise<DaemonSample> {
  const silentMs = boottime() - at;
  const main = `/proc/${pid}/task/${pid}`;
  const threads = [...Deno.readDirSync(`/proc/${pid}/task`)]
    .map(({ name }) => `/proc/${pid}/task/${name}`).filter((path) => path !== main);
  // The main thread sleeps until its newest child has executed, for which that may need the disk.
  const child = (await readWords(`${main}/children`)).slice(-1).map((each) => `/proc/${each}`);

  const states = await Promise.all([...threads, ...child].map(readState));
  const [, waitedNs = "0"] = await readWords(`${main}/schedstat`);
  return { silentMs, states: [readMainState(main), ...states], waitedMs: Number(waitedNs) / 1e6 };
}

async function readWords(path: string): Promise<string[]> {
  const text = await readProcFile(path);
  return typeof text === "string" ? text.match(/\S+/g) ?? [] : [];
}

/** The daemon itself executes no other program, so this read needs no time limit. */
function readMainState(task: string): string {
  return parseState(textOnce(`${task}/stat`));
}

/** A task that cannot be read in time counts as waiting in the kernel. */
async function readState(task: string): Promise<string> {
  const text = await readProcFile(`${task}/stat`);
  return text === UNREAD ? "D" : parseState(text);
}

function parseState(stat: string | null): string {
  return stat?.[stat.lastIndexOf(")") + 2] ?? "X";
}
