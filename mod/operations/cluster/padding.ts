/** `heartbeat padding`: one transaction, because only the manager's wait changes. Pure. @module */
import * as z from "zod";
import {
  hasPadding,
  type Padding,
  PADDING_FILE,
  parsePadding,
  toPadding,
  waitMsOf,
} from "../../base/padding.ts";
import { formatMillis } from "../../base/time.ts";
import { type Timing, timingOf } from "../../base/timing.ts";
import { profileOf } from "../../explain/mod.ts";
import type { Draft } from "../draft.ts";
import { operation } from "../operation.ts";

export const HEARTBEAT_PADDING = operation({
  name: "heartbeat padding",
  method: "PUT",
  path: "/v1/heartbeat/padding",
  summary: "Turns the padding of the standard profile on or off while all services keep running",
  input: () => ({
    padding: z.union([z.boolean(), z.literal("auto")]).meta({
      description: "False: a takeover waits only for the silent node's lease and watchdog. " +
        "auto, the default: only that of a protected service does",
    }),
  }),
  result: () => z.strictObject({ padding: z.boolean(), means: z.string() }),
  problems: [],
  subject: ({ padding }) => toPadding(padding),
  locks: () => [],
  begin({ padding }, { files, status }) {
    setPadding(files, toPadding(padding));
    const means = meaningOf(timingOf(profileOf(status)), toPadding(padding));
    return { result: { padding: padding !== false, means } };
  },
});

export function readPadding(files: Draft): Padding {
  return parsePadding(files.read(PADDING_FILE));
}

export function setPadding(files: Draft, padding: Padding): void {
  if (padding === readPadding(files)) return;
  if (padding === "auto") files.remove(PADDING_FILE);
  else files.write(PADDING_FILE, `${padding}\n`);
}

function meaningOf(timing: Timing, padding: Padding): string {
  const wait = "a silent node is proven dead by timeout after " +
    formatMillis(waitMsOf(timing, padding === "off"));
  if (!hasPadding(timing)) {
    return `the setting applies to the standard profile; with ${timing.profile}, ${wait}`;
  }
  return padding === "auto"
    ? `${wait}, and its protected services move after ${formatMillis(waitMsOf(timing, true))}`
    : `${padding === "on" ? "with" : "without"} padding, ${wait}`;
}
