/** `/v1/samples`: the series that this node records of its links, its lease and its copies. @module */
import * as z from "zod";
import { SAMPLE_MS } from "../../base/timing.ts";
import { json, type Route, route } from "../route.ts";
import { TIME } from "../routes/events.ts";

/** An hour, and a day. */
const [SAMPLES_DEFAULT, SAMPLES_MAX] = [360, 8640];

const SAMPLES = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.samples/1"),
    node: z.string().nullable(),
    interval_ms: z.int().meta({
      description: "A longer gap means that the daemon was not running",
    }),
    samples: z.array(
      z.strictObject({
        at: z.string().meta({ format: "date-time" }),
        quorate: z.boolean(),
        margin_ms: z.number().meta({ description: "What was left of this node's lease" }),
        copy_age_ms: z.number().nullable().meta({
          description: "The age of the oldest scheduled copy; null if there was none",
        }),
        peers: z.array(z.strictObject({
          name: z.string(),
          rtt_ms: z.number().nullable(),
          silent_ms: z.number().nullable(),
          lag: z.number().nullable().meta({
            description: "How many log entries it was behind; null unless this node was the leader",
          }),
        })),
      }).meta({ id: "Sample" }),
    ),
  })
);

export const sampleRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/samples",
    summary: "Returns this node's newest samples in a time range, oldest first: round trips, " +
      "lease margin and replication lag",
    query: z.lazy(() =>
      z.strictObject({
        from: TIME.default(0).meta({ description: "Only samples since this time" }),
        to: TIME.default(Number.MAX_SAFE_INTEGER).meta({
          description: "Only samples up to this time",
        }),
        limit: z.string().regex(/^[1-9]\d{0,3}$/, "must be a positive whole number")
          .transform(Number).pipe(z.int().min(1).max(SAMPLES_MAX)).default(SAMPLES_DEFAULT),
      })
    ),
    answer: { status: 200, content: SAMPLES },
    problems: ["api.busy"],
    async handle({ node, query }) {
      const samples = await node.samples(query);
      const { node: name } = node.stamp();
      return json({ schema: "pentad.samples/1", node: name, interval_ms: SAMPLE_MS, samples });
    },
  }),
];
