/**
 * A program for a lab host whose watchdog cannot be stopped. It logs each step.
 *
 * With the argument `crash`, it opens the watchdog with a holder, and dies. Otherwise it probes it,
 * arms it for two seconds, disarms or prolongs it, waits for longer than that, and arms it again. In
 * the end, it kills its holder, and dies once that has been replaced.
 *
 * @module
 */
import { WatchdogFile } from "../../../mod/host/ffi/watchdog.ts";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import { Holder } from "../../../mod/host/linux/watchdog/holder.ts";
import { DeviceWatchdogPort } from "../../../mod/host/linux/watchdog/port.ts";
import type { Watchdog } from "../../../mod/host/ports.ts";

const TIMEOUT_MS = 2000;
/** How long the next program may take to start. */
const START_SECONDS = 120;
const HOLDER_PID = "/run/holder.pid";
const port = new DeviceWatchdogPort({ softdog: false, run: "/run", state: "/run" });

function pause(ms: number): Promise<void> {
  return new Promise((wake) => setTimeout(wake, ms));
}

/** The kernel's console shows the order of the steps and of the kernel's own messages. */
function say(step: string): void {
  Deno.writeTextFileSync("/dev/kmsg", `<2>step: ${step}\n`);
}

function die(): void {
  say("dies");
  Deno.kill(Deno.pid, "SIGKILL");
}

async function armed(): Promise<Watchdog> {
  const { promise, resolve } = Promise.withResolvers<[Watchdog | null, string | undefined]>();
  port.open(TIMEOUT_MS, (watchdog, why) => resolve([watchdog, why]));
  const [watchdog, why] = await promise;
  if (watchdog === null) throw new Error(why);
  say(`armed ${watchdog.identity}`);
  return watchdog;
}

function crash(): void {
  const file = WatchdogFile.open("/dev/watchdog");
  if (file === null) throw new Error("Cannot open the watchdog");
  file.setTimeout(START_SECONDS);
  new Holder(HOLDER_PID).keep(file, TIMEOUT_MS / 1000);
  die();
}

function holderPid(): number {
  return Number.parseInt(Deno.readTextFileSync(HOLDER_PID));
}

/** Kills the holder, and waits until another one has the device. */
async function replaceHolder(watchdog: Watchdog): Promise<void> {
  const first = holderPid();
  Deno.kill(first, "SIGKILL");
  const isHolding = (pid: number) =>
    pid !== first && /^scm_fds: 1$/m.test(readableText(`/proc/${pid}/fdinfo/1`) ?? "");
  while (!isHolding(holderPid())) {
    watchdog.pet();
    await pause(TIMEOUT_MS / 20);
  }
}

if (Deno.args[0] === "crash") crash();
say("begins");
say(`probed ${await new Promise((resolve) => port.probe(TIMEOUT_MS, resolve))}`);
for (let turn = 0; turn < 3; turn++) {
  const watchdog = await armed();
  // Once is enough to show that keepalives outlast the timeout.
  for (let pet = 0; pet < (turn === 0 ? 10 : 1); pet++) {
    watchdog.pet();
    await pause(TIMEOUT_MS / 5);
  }
  say(turn < 2 ? "disarms" : "prolongs");
  if (turn < 2) watchdog.disarm();
  else watchdog.prolong(START_SECONDS * 1000);
  await port.settled();
  await pause(2 * TIMEOUT_MS);
}
await replaceHolder(await armed());
die();
