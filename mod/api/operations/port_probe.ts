/** How a service answers at its TCP ports, in words that are the same on any host that runs it. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { ACCEPTS, type Answers, REFUSES } from "../../explain/services/answers.ts";

const CONNECT_MS = 5000;
const GREETING_MS = 2000;
const ANSWER_MS = 5000;

/** `ports` are those of the status. Returns the answers by port, without the ports on loopback. */
export async function collectAnswers(
  host: string,
  ports: readonly string[],
): Promise<Answers> {
  const numbers = new Set(
    ports.flatMap((each) => /^tcp\/(?!127\.|\[::1\]).*:(\d+)$/.exec(each)?.[1] ?? []).map(Number),
  );
  return Object.fromEntries(
    await Promise.all([...numbers].map(async (port) => [port, await probe(host, port)] as const)),
  );
}

/** A server either speaks first, or is asked for the head of its home page, which changes nothing. */
async function probe(hostname: string, port: number): Promise<string> {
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
