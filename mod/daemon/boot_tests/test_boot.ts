/** Boots a copy of a virtual machine, and checks whether the guest becomes ready. @module */
import { formatBytes } from "../../base/size.ts";
import type { Millis } from "../../base/time.ts";
import { healthOfMachine, monitorPath, type QmpPorts, statusIn, talk } from "../../ha/mod.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { readableText } from "../../host/linux/fs/readable.ts";
import { textOf } from "../../host/linux/system/command.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { poll, sleep, within } from "../../host/waiting.ts";

/** Memory that must remain free in addition to what the test needs. */
const SPARE_BYTES = 512 * 1024 ** 2;
const LOOK_MS = 500;
const ANSWER_MS = 5000;
const SAID_BYTES_MAX = 4096;

/** Thrown if the host cannot run the boot test. This does not mean that the copy is faulty. */
export class SkippedError extends Error {}

export interface BootTest {
  readonly command: readonly string[];
  /** Path prefix for the virtual machine's sockets. */
  readonly sockets: string;
  readonly memoryMib: number;
  readonly hasAgent: boolean;
  /** How long to wait for the guest agent to respond. */
  readonly limitMs: Millis;
  /** How long a virtual machine without a guest agent must keep running to pass the test. */
  readonly watchMs: Millis;
}

/**
 * Boots a copy of a virtual machine as a test, then stops it. Resolves with a description of the
 * result; throws an Error with the reason if the machine did not become ready.
 */
export async function testBoot(test: BootTest, ports: QmpPorts): Promise<string> {
  const { command, sockets, hasAgent, limitMs, watchMs } = test;
  mustHaveMemory(test.memoryMib);
  const files = [monitorPath(sockets), agentPath(sockets)];
  removeSockets(files);
  const began = performance.now();
  // Run QEMU at the lowest CPU and I/O priority, and make it the first process to be killed if
  // memory runs out.
  const child = new Deno.Command("/bin/sh", {
    args: [
      "-c",
      `${AS_ORDINARY}; echo 1000 > /proc/self/oom_score_adj; exec nice -n 19 ionice -c 3 "$@"`,
      ...["sh", ...command],
    ],
    ...{ stdin: "null", stdout: "null", stderr: "piped" },
  }).spawn();
  let hasEnded = false;
  const said = textOf(child.stderr, SAID_BYTES_MAX);
  const ended = child.status.then(() => hasEnded = true);
  try {
    await until(limitMs, async () => {
      if (hasEnded) throw new Error(`QEMU exited: ${lastLine(await said)}`);
      return await letRun(sockets, ports);
    });
    while (hasAgent || performance.now() - began < watchMs) {
      // deno-lint-ignore no-await-in-loop -- the guest is watched until it is ready.
      await sleep(LOOK_MS);
      if (hasEnded) throw new Error("The guest powered itself off");
      // deno-lint-ignore no-await-in-loop
      await mustRun(sockets, ports);
      // deno-lint-ignore no-await-in-loop
      if (hasAgent && await agentAnswers(sockets)) {
        return `would have been back in ${seconds(performance.now() - began)}`;
      }
      if (hasAgent && performance.now() - began > limitMs) {
        throw new Error(`its guest agent did not respond within ${seconds(limitMs)}`);
      }
    }
    return `started, and was still running after ${seconds(watchMs)}; it has no guest agent ` +
      `for further checks`;
  } finally {
    if (!hasEnded) child.kill("SIGKILL");
    await Promise.all([ended, said]);
    removeSockets(files);
  }
}

function removeSockets(paths: readonly string[]): void {
  for (const path of paths) if (inMemory(path, isThere)) inMemory(path, Deno.removeSync);
}

function mustHaveMemory(memoryMib: number): void {
  const text = readableText("/proc/meminfo") ?? "";
  const free = 1024 * Number(/^MemAvailable: +(\d+) kB$/m.exec(text)?.[1] ?? 0);
  const needed = memoryMib * 1024 ** 2 + SPARE_BYTES;
  if (free >= needed) return;
  throw new SkippedError(
    `it needs ${formatBytes(needed)} of memory, but only ${formatBytes(free)} is free`,
  );
}

/** Tells QEMU to start running the guest; returns false if QEMU's monitor is not responding yet. */
async function letRun(sockets: string, ports: QmpPorts): Promise<boolean> {
  return "answers" in await ask(sockets, "cont", ports);
}

async function mustRun(sockets: string, ports: QmpPorts): Promise<void> {
  const result = await ask(sockets, "query-status", ports);
  // Ignore an unanswered status query: the host may just be busy, and if QEMU has exited, the next
  // poll detects that.
  if ("why" in result) return;
  const health = healthOfMachine(statusIn(result.answers[0]));
  if (health.state === "failed") throw new Error(health.why);
}

function ask(sockets: string, execute: string, ports: QmpPorts) {
  const commands = [{ execute }];
  return new Promise<Parameters<Parameters<typeof talk>[2]>[0]>((resolve) =>
    talk(ports, { path: monitorPath(sockets), commands, limitMs: ANSWER_MS }, resolve)
  );
}

function agentPath(sockets: string): string {
  return `${sockets}.qga`;
}

/** Pings the guest agent (docs/interop/qemu-ga-ref, guest-ping). */
async function agentAnswers(sockets: string): Promise<boolean> {
  try {
    using agent = await Deno.connect({ transport: "unix", path: agentPath(sockets) });
    await agent.write(new TextEncoder().encode('{"execute":"guest-ping"}\n'));
    const answer = agent.read(new Uint8Array(SAID_BYTES_MAX)).catch(() => null);
    return await within(ANSWER_MS, answer) !== null;
  } catch {
    return false;
  }
}

async function until(limitMs: Millis, look: () => Promise<boolean>): Promise<void> {
  if (await poll(look, { limitMs, everyMs: LOOK_MS })) return;
  throw new Error("QEMU's monitor is not responding");
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}

function seconds(ms: Millis): string {
  return `${Math.round(ms / 1000)} s`;
}
