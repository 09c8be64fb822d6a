/**
 * Measures how long a service is down when its host loses power, on lab hosts with their own
 * kernels and watchdogs. See "Power cuts" in scripts/lab/README.md.
 *
 * @module
 */
import { MEMORY } from "../../../tests/lab/forming.ts";
import { Lab } from "../../lab/lab.ts";
import { labMissing } from "../../lab/missing.ts";
import { measureParts, type Part } from "../outages.ts";
import { Rig } from "./rig.ts";
import { Series } from "./series.ts";
import { beacon, diskWriter } from "./service.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;
/** The exit code by which shells report an interrupted command. */
const INTERRUPTED = 130;

/** `words` select the cases, as for `takeover`. */
export async function benchPowerCuts(words: readonly string[]): Promise<void> {
  const missing = labMissing();
  if (missing !== null) throw new Error(`The lab cannot run here: ${missing}`);
  const stop = new AbortController();
  const interrupt = () => stop.abort();
  for (const signal of SIGNALS) Deno.addSignalListener(signal, interrupt);
  try {
    await measureParts(words, (part) => measure(part, stop.signal));
  } catch (error) {
    if (error !== stop.signal.reason) throw error;
    // Exit at once, because abandoned requests would wait for minutes for hosts that are gone.
    Deno.exit(INTERRUPTED);
  } finally {
    for (const signal of SIGNALS) Deno.removeSignalListener(signal, interrupt);
  }
}

async function measure(part: Part, signal: AbortSignal): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const lab = await Lab.make({ hosts: 3, memory: MEMORY });
  cleanup.defer(() => lab.close());
  // The build is not abandoned at a signal, because it writes to the lab's directory.
  await lab.pentad();
  const rig = new Rig(lab, part, await (part.proof === "disk" ? diskWriter : beacon)(lab));
  cleanup.defer(() => rig.close());
  await untilAborted(() => rig.form(), signal);
  const series = new Series(rig, signal);
  cleanup.defer(() => series.report());
  await untilAborted(() => series.run(), signal);
}

/** Waits for `work`, but throws as soon as `signal` is aborted. */
async function untilAborted(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
  });
  await Promise.race([work(), aborted]);
}
