/** Asks a service from this host as a client does: at its TCP ports, and with its owner's command. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { ACCEPTS, REFUSES, type Reply } from "../../explain/services/answers.ts";
import { CommandProbes } from "../../host/linux/checks/command.ts";
import { probePort } from "../../host/linux/net/port_probe.ts";
import type { ClientRequest } from "../../operations/control/calls.ts";

const CONNECT_MS = 5000;
const GREETING_MS = 2000;
const ANSWER_MS = 5000;
const COMMAND_MS = 20_000;

const commands = new CommandProbes();

/** `node` is the name of this one. */
export async function askAsClient(request: ClientRequest, node: string): Promise<Reply> {
  const { name, address, ports, command, greets } = request;
  const tried = ports.map(async (port) => [port, await (greets ? greet : knock)(address, port)]);
  const answers = Object.fromEntries(await Promise.all(tried));
  if (command === null) return { answers };

  const words = ["env", `PENTAD_ADDRESS=${address}`, "sh", "-c", command];
  const probe = { kind: "command", command: words, user: null } as const;
  const began = performance.now();
  const { answer, why } = await commands.run({ check: name, node, probe, timeoutMs: COMMAND_MS });
  const hasWaited = answer === "no" && performance.now() - began >= ANSWER_MS;
  // Each client takes its password in another way, so any of its arguments may be one.
  const said = answer === "no" ? maskSecrets(why, command.split(/[\s'"%:=@]+/).slice(1)) : why;
  return { answers, check: { answer: hasWaited ? "silent" : answer, why: said } };
}

/** Leaves the handshake unfinished, so the server sees nothing. */
async function knock(address: string, port: number): Promise<string> {
  return await probePort(address, port) === "open" ? ACCEPTS : REFUSES;
}

/** A server either speaks first, or is asked for the head of its home page, which changes nothing. */
async function greet(hostname: string, port: number): Promise<string> {
  using socket = await Deno.connect({ hostname, port, signal: AbortSignal.timeout(CONNECT_MS) })
    .catch(() => null);
  if (socket === null) return REFUSES;
  const timers = [
    setTimeout(
      () => socket.write(encodeText("HEAD / HTTP/1.0\r\n\r\n")).catch(() => {}),
      GREETING_MS,
    ),
    setTimeout(() => socket.close(), GREETING_MS + ANSWER_MS),
  ];
  const bytes = new Uint8Array(64);
  const count = await socket.read(bytes).catch(() => null);
  timers.forEach(clearTimeout);
  if (count === null) return ACCEPTS;
  const status = /^(HTTP\/\S+ \d{3}|\d{3}\b|\* [A-Z]+|[+-][A-Z]{2,})/.exec(
    new TextDecoder().decode(bytes),
  )?.[0];
  return status === undefined ? "answers" : `answers "${status}"`;
}
