/** Controls systemd units on this host, and sends service notifications to systemd. @module */
import { encodeText } from "../../../base/codec/bytes.ts";
import { Datagrams } from "../net/unix_datagram.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { outputOf } from "./command.ts";

/** sd_booted(3): this directory exists only if systemd is the init system. */
const BOOTED = "/run/systemd/system";

/** Runs `systemctl`; returns its output, and whether it succeeded. */
export async function systemctl(
  ...args: readonly string[]
): Promise<{ readonly success: boolean; readonly said: string }> {
  try {
    const { code, out, err } = await outputOf(["systemctl", ...args]);
    return { success: code === 0, said: `${out}${err}`.trim() };
  } catch (error) {
    return { success: false, said: error instanceof Error ? error.message : String(error) };
  }
}

/** True if this host was booted with systemd. */
export function systemdRuns(): boolean {
  try {
    return inMemory(BOOTED, Deno.statSync).isDirectory;
  } catch {
    return false;
  }
}

/**
 * Maximum number of notifications that are queued while systemd is not reading them; more are
 * dropped.
 */
const WAITING_MAX = 16;

/**
 * Sends notifications from a service to systemd: sd_notify(3). They are datagrams to the socket
 * that the environment names; if it names none, every call does nothing.
 */
export class ServiceNotifier {
  readonly #way: Datagrams;
  #status = "";

  /** `folder` is a private directory for the sending socket. */
  constructor(folder: string, target: string | undefined) {
    // An abstract address begins with @ in the environment, but with a zero byte in the kernel:
    // unix(7).
    const to = target?.replace(/^@/, "\0") || null;
    this.#way = new Datagrams({ own: `${folder}/notify.sock`, to, waitingMax: WAITING_MAX });
  }

  /** Reports that the API is ready for requests. */
  ready(): void {
    this.#send("READY=1");
  }

  /** Reports that the event loop ran, which restarts the timeout that WatchdogSec= sets. */
  alive(): void {
    this.#send("WATCHDOG=1");
  }

  /** Sets the human-readable status line; sent only if it changed. */
  status(line: string): void {
    if (line === this.#status) return;
    this.#status = line;
    this.#send(`STATUS=${line.replaceAll("\n", " ")}`);
  }

  /** Reports that an orderly stop has begun, which takes at most `limitMs`. */
  stopping(limitMs: number): void {
    this.#send(`STOPPING=1\nEXTEND_TIMEOUT_USEC=${limitMs * 1000}`);
  }

  /** Sends the notifications that are still waiting, then closes the socket. */
  async close(): Promise<void> {
    await this.#way.close();
  }

  #send(text: string): void {
    this.#way.send(encodeText(text));
  }
}

/** At shutdown, these units of drbd-utils take all disks down, so pentad must have stopped before. */
export const DRBD_SHUTDOWN_UNITS =
  "drbd-graceful-shutdown.service drbd-graceful-disconnect.service drbd-graceful-down.service";
