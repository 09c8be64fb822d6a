/**
 * `/v1/capture`: the node's traffic to and from other nodes and disks, either for Wireshark or as
 * lines of text.
 *
 * @module
 */
import * as z from "zod";
import { STREAMS } from "../../streams.ts";
import { type Route, route } from "../route.ts";

/** The media type that pcapng files are usually served with; it is not registered. */
const PCAPNG_TYPE = "application/x-pcapng";
const LINES_TYPE = "text/plain; charset=utf-8";
const QUERY = z.strictObject({
  format: z.enum(["pcapng", "lines"]).default("pcapng"),
  stream: z.enum(STREAMS).optional().meta({
    description: "Capture only messages from this stream",
  }),
});

export const captureRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/capture",
    summary:
      "Streams what this node exchanges with other nodes and with disks, decrypted, until the " +
      "client disconnects; file contents and keys are omitted",
    query: QUERY,
    answer: { status: 200, content: PCAPNG_TYPE, also: "text/plain" },
    problems: ["api.busy", "join.not-a-member"],
    async handle({ node, query: { format, stream }, request }) {
      const type = format === "lines" ? LINES_TYPE : PCAPNG_TYPE;
      const headers = { "Content-Type": type, "Cache-Control": "no-store" };
      if (request.method === "HEAD") return new Response(null, { headers });
      // Load this module on demand: captures are rare, and its descriptions of all message formats
      // use memory.
      const { captureWriter } = await import("../http/capture_writer.ts");
      const captured = await node.capture();
      return new Response(captured.pipeThrough(captureWriter(format, stream)), { headers });
    },
  }),
];
