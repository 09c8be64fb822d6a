/** Asks a web server, each time on a new connection. @module */
import { THROUGH_ADDRESS } from "../answers.ts";
import { connect, type Report, type Target } from "./probe.ts";

const GOOD = "HTTP/1.1 20";

/** Returns the function that sends one request. Only a server with data has an address: it gets uploads. */
export function httpProbe(target: Target, report: Report): () => void {
  const isUpload = target.name === THROUGH_ADDRESS;
  async function ask(): Promise<void> {
    const sentAt = Date.now();
    const request = isUpload
      ? `PUT /uploads/${sentAt} HTTP/1.0\r\nContent-Length: 1\r\n\r\nx`
      : "GET / HTTP/1.0\r\n\r\n";
    using connection = await connect(target, 80);
    await connection.write(new TextEncoder().encode(request));
    const bytes = new Uint8Array(1024);
    await connection.read(bytes);
    if (!new TextDecoder().decode(bytes).startsWith(GOOD)) return;
    report({ source: target.name, sentAt, at: Date.now(), ...(isUpload && { written: sentAt }) });
  }
  // A request that fails leaves a gap between the answers, which is all that is measured.
  return () => ask().catch(() => {});
}
