/** A line chart over time. uPlot draws it; the legend is text, and follows the pointer. @module */
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { useClocked } from "../api/clock.ts";
import { timeText } from "../ui/format.ts";
import { useWidth } from "../ui/use_width.ts";

const HEIGHT_PX = 150;
/** The lines differ in more than their colour. */
const DASHES = [[], [7, 3], [2, 3], [10, 3, 2, 3], [4, 4]];
const DARK = "(prefers-color-scheme: dark)";

export interface Line {
  readonly label: string;
  /** One for each time; null leaves a gap. */
  readonly values: readonly (number | null)[];
}

export interface ChartProps {
  readonly title: string;
  readonly unit: string;
  /** The axis reaches at least this value, so that a harmless one does not fill the chart. */
  readonly least: number;
  /** Seconds since 1970. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  /** A period to shade, in the same unit. */
  readonly marked: readonly [number, number] | null;
}

export function Chart(props: ChartProps) {
  const { title, unit, times, lines } = props;
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const isDark = useClocked(() => matchMedia(DARK).matches);
  const [pointed, setPointed] = useState<number | null>(null);
  const hasValues = lines.some(({ values }) => values.some((value) => value !== null));
  useEffect(() => {
    if (frame.current === null || width === 0 || !hasValues) return undefined;
    const data: uPlot.AlignedData = [[...times], ...lines.map(({ values }) => [...values])];
    const plot = new uPlot(optionsOf(props, { width, point: setPointed }), data, frame.current);
    return () => plot.destroy();
  }, [times, lines, width, isDark]);
  const at = pointed ?? times.length - 1;
  return (
    <figure class="chart">
      <figcaption>
        <strong>{title}</strong> <span class="muted">in {unit}</span>
      </figcaption>
      <div ref={frame} role="img" aria-label={`${title}: ${rangesOf(props) || "no data"}`} />
      {!hasValues && <p class="no-data muted">No data</p>}
      {hasValues && (
        <p class="legend small">
          <span class="muted">{timeText(1000 * (times[at] ?? 0))}</span>
          {lines.map(({ label, values }, index) => (
            <span key={label} class={`series-${index % DASHES.length}`}>
              {label} {numberText(values[at] ?? null)}
            </span>
          ))}
        </p>
      )}
    </figure>
  );
}

function numberText(value: number | null): string {
  return value === null ? "–" : String(Number(value.toFixed(value < 10 ? 2 : 0)));
}

/** The chart for a screen reader. */
function rangesOf({ lines, unit }: ChartProps): string {
  return lines.flatMap(({ label, values }) => {
    const known = values.filter((value) => value !== null);
    if (known.length === 0) return [];
    return `${label} from ${numberText(Math.min(...known))} to ${
      numberText(Math.max(...known))
    } ${unit}`;
  }).join(", ");
}

function optionsOf(
  { lines, marked, least }: ChartProps,
  { width, point }: { readonly width: number; point(index: number | null): void },
): uPlot.Options {
  const style = getComputedStyle(document.body);
  const colour = (name: string) => style.getPropertyValue(`--${name}`);
  const axis = {
    stroke: colour("muted"),
    font: `12px ${style.fontFamily}`,
    grid: { stroke: colour("line"), width: 1 },
    ticks: { show: false },
  };
  const shade = (plot: uPlot) => {
    if (marked === null) return;
    const { left, top, width, height } = plot.bbox;
    const xOf = (time: number) =>
      Math.min(left + width, Math.max(left, plot.valToPos(time, "x", true)));
    plot.ctx.fillStyle = colour("bad-soft");
    plot.ctx.fillRect(xOf(marked[0]), top, xOf(marked[1]) - xOf(marked[0]), height);
  };
  const labelsOf = (_: uPlot, ticks: number[], _axis: number, _space: number, step: number) =>
    ticks.map((time) => timeText(1000 * time).slice(0, step < 60 ? 8 : 5));
  return {
    width,
    height: HEIGHT_PX,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false, y: false } },
    scales: { y: { range: (_, _low, high) => [0, Math.max(1.15 * high, least)] } },
    axes: [{ ...axis, size: 24, space: 56, values: labelsOf }, { ...axis, size: 44 }],
    series: [
      {},
      ...lines.map((_, at) => ({
        stroke: colour(`series-${at % DASHES.length}`),
        dash: DASHES[at % DASHES.length] ?? [],
        width: 1.4,
        points: { show: (plot: uPlot) => plot.data[0].length < 3 },
      })),
    ],
    hooks: { drawClear: [shade], setCursor: [({ cursor }) => point(cursor.idx ?? null)] },
  };
}
