/**
 * A conversation with QEMU's monitor: commands are sent in sequence, under a single deadline.
 *
 * @module
 */
import { after, type Millis, NEVER } from "../../../base/time.ts";
import type { ClockPort, GuestPort, TcpConnection, TimerHandle } from "../../../host/ports.ts";
import { printQmp, QMP_STRAY_MAX, QmpReader } from "./qmp.ts";

/** A command for QEMU's monitor, with its arguments. */
export interface QmpCommand {
  readonly execute: string;
  readonly arguments?: Readonly<Record<string, unknown>>;
}

/** The replies to a series of QMP commands, in order, or the reason why the exchange failed. */
export type QmpResult =
  /** `version` is QEMU's, such as `10.0.3`. */
  | { readonly answers: readonly unknown[]; readonly version: string }
  /** `absent` is true if nothing listens on the monitor's socket. */
  | { readonly why: string; readonly absent: boolean };

/** The host services that a conversation with QEMU's monitor uses. */
export interface QmpPorts {
  readonly guest: GuestPort;
  readonly clock: ClockPort;
}

/**
 * Sends the commands one by one, each after the answer to the previous one. The conversation ends
 * at the first command that is refused, or after `limitMs`. `done` is called exactly once.
 */
export function talk(
  ports: QmpPorts,
  ask: {
    readonly path: string;
    readonly commands: readonly QmpCommand[];
    readonly limitMs: Millis;
  },
  done: (result: QmpResult) => void,
): void {
  new Talk(ports, ask.commands, done).begin(ask.path, ask.limitMs);
}

class Talk {
  readonly #ports: QmpPorts;
  readonly #commands: readonly QmpCommand[];
  readonly #done: (result: QmpResult) => void;
  readonly #reader = new QmpReader();
  readonly #answers: unknown[] = [];
  readonly #timer: TimerHandle;
  #connection: TcpConnection | null = null;
  #greeted = false;
  #version = "";
  /**
   * Sequence number of the most recently sent QMP command; the first command on a connection is
   * always `qmp_capabilities`.
   */
  #asked = 0;
  #strays = 0;
  #over = false;

  constructor(
    ports: QmpPorts,
    commands: readonly QmpCommand[],
    done: (result: QmpResult) => void,
  ) {
    this.#ports = ports;
    this.#commands = [{ execute: "qmp_capabilities" }, ...commands];
    this.#done = done;
    this.#timer = ports.clock.timer(() => this.#fail("QEMU's monitor is not responding", false));
  }

  begin(path: string, limitMs: Millis): void {
    const { guest, clock } = this.#ports;
    this.#timer.set(after(clock.now(), limitMs));
    this.#connection = guest.connect(path, {
      onData: (bytes) => this.#onData(bytes),
      onClose: () =>
        this.#fail(
          this.#greeted
            ? "QEMU's monitor closed the connection"
            : "QEMU's monitor is not accepting connections",
          !this.#greeted,
        ),
    });
  }

  #onData(bytes: Uint8Array): void {
    const messages = this.#over ? [] : this.#reader.read(bytes);
    if (typeof messages === "string") return this.#fail(messages, false);
    for (const message of messages) {
      if (this.#over) return;
      if (message.is === "greeting" && !this.#greeted) {
        this.#greeted = true;
        this.#version = message.version;
        this.#next();
      } else if (message.is === "answer" && message.id === this.#asked) {
        this.#answers.push(message.value);
        this.#next();
      } else if (message.is === "error" && message.id === this.#asked) {
        const { execute } = this.#commands[this.#asked - 1] ?? { execute: "?" };
        this.#fail(`QEMU's monitor refused ${execute}: ${message.why}`, false);
      } else if (++this.#strays > QMP_STRAY_MAX) {
        this.#fail("QEMU's monitor keeps sending other messages instead of the reply", false);
      }
    }
  }

  #next(): void {
    const command = this.#commands[this.#asked++];
    if (command === undefined) {
      return this.#end({ answers: this.#answers.slice(1), version: this.#version });
    }
    const { execute, ...more } = command;
    this.#connection?.write(printQmp(execute, { id: this.#asked, ...more }));
  }

  #fail(why: string, absent: boolean): void {
    this.#end({ why, absent });
  }

  #end(result: QmpResult): void {
    if (this.#over) return;
    this.#over = true;
    this.#timer.set(NEVER);
    this.#connection?.close();
    this.#done(result);
  }
}
