/** Writes metrics in the text format of Prometheus, version 0.0.4. @module */

/** The media type of the Prometheus text format. */
export const EXPOSITION_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** The labels of one sample, in the order in which they are written. */
export type Labels = Readonly<Record<string, string>>;

/** A value with its labels; without a value, the sample is omitted. */
export type Sample = readonly [Labels, number | null | undefined];

/** One metric with all its samples. */
export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: "gauge" | "counter";
  /** Samples without a value are omitted: a metric must not report a number that is unknown. */
  readonly samples: readonly Sample[];
}

/** Describes a metric whose value can rise and fall. */
export function gauge(name: string, help: string, samples: readonly Sample[]): Metric {
  return { name, help, type: "gauge", samples };
}

/** Returns the lines of a metric; none if no sample has a value. */
export function linesOf({ name, help, type, samples }: Metric): readonly string[] {
  const known = samples.flatMap(([labels, value]) => {
    return typeof value === "number" ? [`${name}${labelsText(labels)} ${numberText(value)}`] : [];
  });
  if (known.length === 0) return [];
  return [`# HELP ${name} ${helpText(help)}`, `# TYPE ${name} ${type}`, ...known];
}

function labelsText(labels: Labels): string {
  const all = Object.entries(labels).map(([name, value]) => `${name}="${labelText(value)}"`);
  return all.length === 0 ? "" : `{${all.join(",")}}`;
}

function labelText(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}

function helpText(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}

function numberText(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (Number.isFinite(value)) return String(value);
  return value > 0 ? "+Inf" : "-Inf";
}
