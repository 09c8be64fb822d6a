/** Formats captured messages, either for Wireshark or as lines of text. @module */
import manifest from "../../../deno.json" with { type: "json" };
import { concat, encodeText } from "../../base/codec/bytes.ts";
import { decoded } from "../../capture/decoded.ts";
import { type Exchange, exchangesIn } from "../../capture/exchange.ts";
import { lineOf } from "../../capture/line.ts";
import { PcapngWriter } from "../../capture/pcapng.ts";
import type { StreamName } from "../../streams.ts";

/**
 * Converts captured traffic into a pcapng file or into lines of text. If `stream` is given (such as
 * `heartbeat`), the messages of the node's other streams are left out.
 */
export function captureWriter(
  format: "pcapng" | "lines",
  stream: StreamName | undefined,
): TransformStream<Uint8Array, Uint8Array> {
  const writer = format === "lines" ? new LineWriter() : new PcapngWriter();
  const isWanted = ({ form }: Exchange) => {
    return stream === undefined || form === "unknown" || form.split("-")[0] === stream;
  };
  return new TransformStream<Uint8Array, Uint8Array>({
    start: (controller) => controller.enqueue(writer.begin(manifest.version)),
    transform(chunk, controller) {
      const { lost, exchanges } = exchangesIn(chunk);
      const parts = exchanges.filter(isWanted)
        .map((each, at) => writer.packet(each, at === 0 ? lost : 0));
      if (parts.length > 0) controller.enqueue(concat(...parts));
    },
  });
}

/** Writes each message as one line. */
class LineWriter {
  begin(): Uint8Array {
    return new Uint8Array(0);
  }

  packet(exchange: Exchange, lost: number): Uint8Array {
    const { at, form, medium, from, to } = exchange;
    const line = lineOf(exchange, decoded(exchange));
    const [stream] = form.split("-");
    const ends = `${from.name || medium} → ${to.name || medium}`;
    const gap = lost === 0 ? "" : `(${lost} messages are missing here)\n`;
    return encodeText(`${gap}${new Date(at).toISOString()} ${stream} ${ends}: ${line}\n`);
  }
}
