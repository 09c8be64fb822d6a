/** Checks whether the running daemon is protected from busy neighbours and from paging. @module */
import { readableText, readableValue } from "../../host/linux/fs/readable.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { type Finding, ill, well } from "./finding.ts";

/** The field of /proc/PID/stat that holds the nice value, counted from the one after the name. */
const NICE_FIELD = 16;
/** The bit of CAP_IPC_LOCK: capabilities(7). */
const IPC_LOCK = 1n << 14n;
const DEFAULT_WEIGHT = 100;

/** What the kernel has granted the daemon. */
export interface PriorityFacts {
  readonly nice: number;
  /** The CPU weight of its control group; null if the group has none. */
  readonly weight: number | null;
  readonly mayLock: boolean;
  readonly oomScore: number;
}

/** Returns null if the daemon's process cannot be found. `root` is "" except in tests. */
export function priorityFacts(root: string, run: string): PriorityFacts | null {
  const proc = `${root}/proc/${readableValue(runPaths(`${root}${run}`).daemonPid)}`;
  const text = (name: string) => readableText(`${proc}/${name}`) ?? "";
  const stat = text("stat");
  if (stat === "") return null;
  const group = /^0::(.*)$/m.exec(text("cgroup"))?.[1];
  const weight = readableValue(`${root}/sys/fs/cgroup${group}/cpu.weight`);
  const capabilities = BigInt(`0x${/^CapEff:\s*([0-9a-f]+)$/m.exec(text("status"))?.[1] ?? 0}`);
  // A capability in a user namespace does not lift the limit on locked memory.
  const isInitial = /^\s*0\s+0\s+4294967295$/m.test(text("uid_map"));
  return {
    nice: Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[NICE_FIELD]),
    weight: weight === null ? null : Number(weight),
    mayLock: (isInitial && (capabilities & IPC_LOCK) !== 0n) ||
      /^Max locked memory\s+unlimited/m.test(text("limits")),
    oomScore: Number(text("oom_score_adj")),
  };
}

/** With `standard`, a lack is no warning, because its lease outlasts a host that is merely busy. */
export function priorityFindings(facts: PriorityFacts | null, profile: string): Finding[] {
  if (facts === null) return [];
  const { nice, weight, mayLock, oomScore } = facts;
  const lacks = [
    ...(nice < 0 ? [] : ["a higher priority (CAP_SYS_NICE)"]),
    ...(weight === null || weight > DEFAULT_WEIGHT ? [] : ["a higher CPU weight (CPUWeight=)"]),
    ...(mayLock ? [] : ["the right to lock memory (CAP_IPC_LOCK)"]),
    ...(oomScore < 0 ? [] : ["an exemption from the OOM killer (OOMScoreAdjust=)"]),
  ].join(", ");
  if (lacks === "") return [well("priority", "the daemon is protected from load and from paging")];
  const what = `the daemon lacks ${lacks}`;
  if (profile === "standard") {
    return [well("priority", `${what}; with standard, that matters only under severe overload`)];
  }
  const fix = "run pentad install, then systemctl restart pentad; in a container, grant these " +
    "rights, or run pentad heartbeat profile standard";
  return [ill("warn", "priority", `${what}, so a busy host may lose its lease`, fix)];
}
