/** The keeper tells a daemon that hangs from one that is slow. */
import assert from "node:assert/strict";
import {
  type DaemonSample,
  judgeSilence,
  SAMPLE_MS,
  SUSPECT_MS,
} from "../../../mod/host/linux/keeper/hang_verdict.ts";

interface Silence {
  /** One letter for each thread. */
  readonly states: string;
  readonly starvedRatio?: number;
  readonly stepMs?: number;
  readonly fromMs?: number;
  readonly startupMs?: number;
}

/** Returns the silence after which the daemon is killed; null if it is left alone. */
function findKillTime(silence: Silence): number | null {
  const { states, starvedRatio = 0, stepMs = SAMPLE_MS, fromMs = SUSPECT_MS } = silence;
  const samples: DaemonSample[] = [];
  for (let silentMs = fromMs;; silentMs += stepMs) {
    samples.push({ silentMs, states: [...states], waitedMs: silentMs * starvedRatio });
    const verdict = judgeSilence(samples, silence.startupMs ?? 800);
    if (verdict !== "undecided") return verdict === "hung" ? silentMs : null;
  }
}

Deno.test("a silent daemon is killed only if its host gives it no excuse", () => {
  const cases: readonly (readonly [string, Silence, number | null])[] = [
    ["stopped", { states: "TTT" }, 2000],
    ["stopped on a slow host", { states: "TTT", stepMs: 500, startupMs: 6000 }, 2000],
    ["an endless loop", { states: "RSS" }, 3000],
    ["a deadlock", { states: "SSS" }, 3000],
    ["paging", { states: "DSS" }, null],
    ["behind a thread that waits for a disk", { states: "SSD" }, null],
    ["behind a busy thread", { states: "SRS" }, null],
    ["starved", { states: "RSS", starvedRatio: 0.5 }, null],
    ["in a starved virtual machine", { states: "RSS", stepMs: 200 }, null],
    ["after a pause of the whole host", { states: "RSS", fromMs: 5000 }, null],
    ["a successor would be too late", { states: "RSS", startupMs: 4000 }, null],
    ["in a debugger", { states: "ttt" }, null],
  ];
  for (const [name, silence, wanted] of cases) assert.equal(findKillTime(silence), wanted, name);
});
