/** `pentad config watch`: shows configuration changes as they are applied. @module */
import { txnText } from "../../../base/id.ts";
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import { folderPath } from "../../client/client.ts";
import { followEvents, tellGap } from "../../client/follow.ts";
import { txnSegment } from "../../options.ts";
import { safeText } from "../../output/print.ts";
import type { SseEvent } from "../../client/sse.ts";

interface Told {
  readonly txn: string;
  readonly author: string;
  readonly reason: string;
  readonly changes: readonly {
    readonly path: string;
    readonly kind: string;
    readonly size: number | null;
  }[];
}

export function watchCommand(cli: Cli): CommandUnknownOpts {
  return new Command("watch")
    .description(
      "print changes to the tree as they happen, until Ctrl-C; with --json, one object per line",
    )
    .argument("<path...>", "paths to watch, with everything below them; / for the whole tree")
    .option(
      "--after <txn>",
      "start after this transaction; use 0 to start with the oldest one",
      txnSegment,
    )
    .option("--content", "include the content of files, in base64 (with --json)")
    .action(async (paths, { after, content = false }) => {
      const query = new URLSearchParams({ content: String(content) });
      for (const path of paths) query.append("path", folderPath(path));
      if (after !== undefined) query.set("after", after);
      await followEvents(cli, {
        address: `/v1/config-events?${query}`,
        follow: true,
        last: after ?? null,
        print: (event) => printEvent(cli, event),
        why: (last) =>
          `the daemon closed the stream${
            last === null ? "" : `; to continue, use --after ${last}`
          }`,
      });
    });
}

function printEvent(cli: Cli, { event, data }: SseEvent): void {
  if (event === "begin") {
    const { after, applied } = JSON.parse(data) as { after: number; applied?: number };
    // The ID given with `--after` can exceed that of the newest transaction if it comes from
    // another cluster, or from before a restore. Warn the user, because the empty output would
    // suggest that nothing is changing.
    if (applied !== undefined && after > applied) {
      const [from, newest] = [after, applied].map(txnText);
      cli.io.err(
        `waiting for changes after transaction ${from}, but the latest transaction is ${newest}\n`,
      );
    }
    return;
  }
  if (event === "gap") return tellGap(cli, "changes", data);
  if (cli.print.format === "json") return cli.print.jsonText(data);
  const { txn, author, reason, changes } = JSON.parse(data) as Told;
  for (const { path, kind, size } of changes) {
    const what = size === null ? kind : `${kind} ${size} bytes`;
    cli.print.line(
      [txn, what, safeText(path), safeText(author), safeText(reason)].join("\t"),
    );
  }
}
