/** A Grafana dashboard, in the format that its import dialog accepts. @module */

type Json = Readonly<Record<string, unknown>>;

/** The data source that the user selects during import. */
const SOURCE: Json = { type: "prometheus", uid: "${datasource}" };
/** Width of the page in the units of Grafana's grid. */
const COLUMNS = 24;

interface Panel {
  readonly title: string;
  readonly type: "stat" | "timeseries" | "state-timeline" | "table";
  readonly width: number;
  readonly height: number;
  readonly expression: string;
  readonly legend: string;
  /** The unit of the panel's values, as a Grafana unit ID. */
  readonly unit?: string;
  /** The labels that the panel shows for the values 0 (in red) and 1 (in green). */
  readonly words?: readonly [no: string, yes: string];
}

const PANELS: readonly Panel[] = [
  {
    ...{ title: "Quorum", type: "stat", width: 6, height: 4 },
    expression: "min(pentad_quorate)",
    ...{ legend: "", words: ["lost", "quorate"] },
  },
  {
    ...{ title: "Votes present", type: "stat", width: 6, height: 4 },
    expression: 'min(pentad_votes{kind="present"})',
    legend: "",
  },
  {
    ...{ title: "Resources that are not running", type: "stat", width: 6, height: 4 },
    expression: "count(max by (resource) (pentad_ha_resource_running) == 0) or vector(0)",
    legend: "",
  },
  {
    ...{ title: "HA", type: "stat", width: 6, height: 4 },
    expression: 'min(pentad_ha_mode{mode="armed"})',
    ...{ legend: "", words: ["disarmed", "armed"] },
  },
  {
    ...{ title: "Nodes online", type: "state-timeline", width: 12, height: 8 },
    expression: 'max by (node) (pentad_node_state{state="online"})',
    ...{ legend: "{{node}}", words: ["away", "online"] },
  },
  {
    ...{ title: "Resources running", type: "state-timeline", width: 12, height: 8 },
    expression: "max by (resource) (pentad_ha_resource_running)",
    ...{ legend: "{{resource}}", words: ["down", "running"] },
  },
  {
    ...{ title: "Remaining lease time", type: "timeseries", width: 12, height: 8 },
    expression: "pentad_lease_margin_seconds",
    ...{ legend: "{{instance}}", unit: "s" },
  },
  {
    ...{ title: "Heartbeat round-trip time", type: "timeseries", width: 12, height: 8 },
    expression: "pentad_node_round_trip_seconds",
    ...{ legend: "{{instance}} to {{node}}", unit: "s" },
  },
  {
    ...{ title: "Time since last contact", type: "timeseries", width: 12, height: 8 },
    expression: "pentad_node_silence_seconds",
    ...{ legend: "{{node}} as seen from {{instance}}", unit: "s" },
  },
  {
    ...{ title: "Free space for the state directory", type: "timeseries", width: 12, height: 8 },
    expression: "pentad_config_free_bytes",
    ...{ legend: "{{instance}}", unit: "bytes" },
  },
];

/** Returns the dashboard. */
export function dashboard(): Json {
  const datasource = { name: "datasource", type: "datasource", query: "prometheus" };
  return {
    title: "pentad",
    uid: "pentad",
    schemaVersion: 36,
    tags: ["pentad"],
    time: { from: "now-6h", to: "now" },
    refresh: "10s",
    templating: { list: [datasource] },
    panels: placed(PANELS).map(({ panel, x, y }, at) => panelOf(panel, { id: at + 1, x, y })),
  };
}

/** Places the panels in rows, from left to right. */
function placed(panels: readonly Panel[]) {
  let [x, y, height] = [0, 0, 0];
  return panels.map((panel) => {
    if (x + panel.width > COLUMNS) [x, y, height] = [0, y + height, 0];
    const place = { panel, x, y };
    x += panel.width;
    height = Math.max(height, panel.height);
    return place;
  });
}

function panelOf(
  { title, type, width, height, expression, legend, unit, words }: Panel,
  { id, x, y }: { readonly id: number; readonly x: number; readonly y: number },
): Json {
  const mappings = words === undefined ? [] : [{
    type: "value",
    options: {
      0: { text: words[0], color: "red", index: 0 },
      1: { text: words[1], color: "green", index: 1 },
    },
  }];
  return {
    ...{ id, title, type, datasource: SOURCE },
    gridPos: { x, y, w: width, h: height },
    targets: [{ refId: "A", datasource: SOURCE, expr: expression, legendFormat: legend }],
    fieldConfig: { defaults: { ...(unit !== undefined && { unit }), mappings }, overrides: [] },
  };
}
