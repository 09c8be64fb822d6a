/** `pentad events`: shows the event log. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import type { EventLine } from "../../node/view.ts";
import { STREAMS } from "../../streams.ts";
import type { Cli } from "../cli.ts";
import { followEvents, tellGap } from "../client/follow.ts";
import { wholeNumber } from "../options.ts";
import { safeText } from "../output/print.ts";
import type { SseEvent } from "../client/sse.ts";
import { localTime } from "../output/status.ts";

export function eventsCommand(cli: Cli): CommandUnknownOpts {
  return new Command("events")
    .description("print the events of this node")
    .option("-f, --follow", "keep printing new events as they happen, until Ctrl-C")
    .option("--routine", "include routine events, such as those logged for every heartbeat")
    .addOption(
      new Option("--stream <name>", "show only events from this stream").choices([
        ...STREAMS,
        "node",
      ]),
    )
    .option(
      "--since <n>",
      'show only events after this sequence number ("seq" in --json)',
      wholeNumber(0, 1e15 - 1),
    )
    .action(async ({ follow = false, routine = false, stream, since }) => {
      const query = new URLSearchParams({ follow: String(follow), routine: String(routine) });
      if (stream !== undefined) query.set("stream", stream);
      if (since !== undefined) query.set("since", String(since));
      await followEvents(cli, {
        ...{ address: `/v1/events?${query}`, follow, last: null },
        print: (event) => printEvent(cli, event),
        why: (last) =>
          `the daemon closed the stream${last === null ? "" : `; the last event was ${last}`}`,
      });
    });
}

function printEvent(cli: Cli, { event, data }: SseEvent): void {
  if (event === "gap") return tellGap(cli, "events", data);
  if (cli.print.format === "json") return cli.print.jsonText(data);
  const { at, stream, text } = JSON.parse(data) as EventLine;
  cli.print.line(`${localTime(at)} ${stream} ${safeText(text)}`);
}
