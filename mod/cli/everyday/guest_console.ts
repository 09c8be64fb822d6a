/** Connects the terminal to the first serial port of a virtual machine on this host. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { withRemedy } from "../remedy.ts";

/** Ctrl-], which also leaves telnet and `virsh console`. */
const LEAVE_KEY = 0x1d;
const READ_BYTES = 4096;
/** Where Proxmox VE's `qm` puts the sockets of its guests. */
const PROXMOX_SOCKETS = "/run/qemu-server";

/** Returns when the user leaves, when the input ends, or when the guest stops or moves. */
export async function attachConsole(cli: Cli, vmid: string): Promise<void> {
  const port = await connectSerialPort(cli, vmid);
  const isTerminal = cli.io.inputTerminal;
  cli.print.note(
    `This is the serial console of vm:${vmid}. Press Enter for a prompt, and Ctrl-] to leave.`,
  );
  const keyboard = Deno.stdin.readable.getReader();
  if (isTerminal) Deno.stdin.setRaw(true);
  try {
    await Promise.race([copyToScreen(cli, port), copyFromKeyboard(keyboard, port, isTerminal)]);
  } finally {
    if (isTerminal) Deno.stdin.setRaw(false);
    port.close();
    await keyboard.cancel();
  }
}

async function connectSerialPort(cli: Cli, vmid: string): Promise<Deno.Conn> {
  const runDirectory = cli.socket.slice(0, cli.socket.lastIndexOf("/") + 1);
  for (const path of [`${runDirectory}vm-${vmid}.serial0`, `${PROXMOX_SOCKETS}/${vmid}.serial0`]) {
    const port = await Deno.connect({ transport: "unix", path }).catch(() => null);
    if (port !== null) return port;
  }
  const error = new ProblemError("ha.no-shell", `vm:${vmid} has no serial console`);
  throw withRemedy(
    error,
    `add "serial0: socket" to its definition, and run pentad restart ${vmid}`,
  );
}

async function copyToScreen({ io }: Cli, port: Deno.Conn): Promise<void> {
  const buffer = new Uint8Array(READ_BYTES);
  for (;;) {
    // A guest that stops may reset the connection.
    const count = await port.read(buffer).catch(() => null);
    if (count === null || io.outputClosed.aborted) return;
    io.out(buffer.subarray(0, count));
  }
}

async function copyFromKeyboard(
  keyboard: ReadableStreamDefaultReader<Uint8Array>,
  port: Deno.Conn,
  isTerminal: boolean,
): Promise<void> {
  for (;;) {
    const { value: keys } = await keyboard.read();
    if (keys === undefined || (isTerminal && keys.includes(LEAVE_KEY))) return;
    for (let at = 0; at < keys.length;) {
      const count = await port.write(keys.subarray(at)).catch(() => null);
      if (count === null) return;
      at += count;
    }
  }
}
