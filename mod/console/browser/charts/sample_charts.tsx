/** Round trips, lease margin and replication lag, from the node's own record. @module */
import { useMemo } from "preact/hooks";
import type { Sample } from "../../../node/view.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { useConsole } from "../shell/context.ts";
import { Card } from "../ui/card.tsx";
import { Awaited } from "../ui/notice.tsx";
import { Chart, type ChartProps } from "./chart.tsx";

const RELOAD_MS = 10_000;
/** How much is shown before and after an incident. */
const AROUND_MS = 180_000;
const HOUR_MS = 3_600_000;

interface Samples {
  readonly interval_ms: number;
  readonly samples: readonly Sample[];
}

/** In milliseconds since 1970. */
type Span = readonly [from: number, to: number];

/** Shows the time around `span`; without one, the last hour. */
export function SampleCharts(
  { title, span }: { readonly title: string; readonly span: Span | null },
) {
  const { node, at } = useConsole().status;
  const iso = (ms: number) => new Date(ms).toISOString();
  const query = span === null
    ? ""
    : `?from=${iso(span[0] - AROUND_MS)}&to=${iso(span[1] + AROUND_MS)}&limit=1000`;
  const loaded = useAnswer<Samples>(get(`/v1/samples${query}`), { everyMs: RELOAD_MS });
  const charts = useMemo(() => {
    if (loaded.answer === null) return [];
    // After a long stop, the newest samples are older than an hour.
    const since = span === null ? Date.parse(at) - HOUR_MS : 0;
    const samples = loaded.answer.samples.filter((each) => Date.parse(each.at) >= since);
    return chartsOf({ ...loaded.answer, samples }, node?.name ?? "");
  }, [loaded.answer]);
  const marked = span && [span[0] / 1000, span[1] / 1000] as const;
  return (
    <Card title={title} note={`recorded by ${node?.name}`}>
      <Awaited loaded={loaded}>
        {() => (
          <div class="charts">
            {charts.map((chart) => <Chart key={chart.title} {...chart} marked={marked} />)}
          </div>
        )}
      </Awaited>
    </Card>
  );
}

function chartsOf(record: Samples, self: string): Omit<ChartProps, "marked">[] {
  const points = withGaps(record);
  const times = points.map(({ ms }) => ms / 1000);
  const line = (label: string, read: (sample: Sample) => number | null) => {
    return { label, values: points.map(({ sample }) => sample && read(sample)) };
  };
  const names = new Set(record.samples.flatMap(({ peers }) => peers.map(({ name }) => name)));
  // A peer that was silent for the whole interval has only an old measurement.
  const perPeer = (key: "rtt_ms" | "lag") =>
    [...names].map((name) =>
      line(name, ({ peers }) => {
        const peer = peers.find((each) => each.name === name);
        const isSilent = key === "rtt_ms" && (peer?.silent_ms ?? 0) > record.interval_ms;
        return isSilent ? null : peer?.[key] ?? null;
      })
    );
  const margin = line(self, ({ margin_ms: ms }) => ms / 1000);
  const age = line("oldest", ({ copy_age_ms: ms }) => ms === null ? null : ms / 60_000);
  const hasCopies = age.values.some((value) => value !== null);
  return [
    { title: "Round trip", unit: "ms", least: 2, times, lines: perPeer("rtt_ms") },
    { title: "Lease margin", unit: "seconds", least: 1, times, lines: [margin] },
    { title: "Replication lag", unit: "log entries", least: 10, times, lines: perPeer("lag") },
    ...hasCopies
      ? [{ title: "Age of scheduled copies", unit: "minutes", least: 1, times, lines: [age] }]
      : [],
  ];
}

/** Adds an empty point where the node has recorded nothing, so that no line is drawn across. */
function withGaps({ samples, interval_ms: intervalMs }: Samples) {
  const sorted = samples.map((sample) => ({ ms: Date.parse(sample.at), sample }))
    .sort((a, b) => a.ms - b.ms);
  return sorted.flatMap((point, at): { ms: number; sample: Sample | null }[] => {
    const previous = sorted[at - 1]?.ms ?? point.ms;
    const isGap = point.ms - previous > 3 * intervalMs;
    return isGap ? [{ ms: previous + intervalMs, sample: null }, point] : [point];
  });
}
