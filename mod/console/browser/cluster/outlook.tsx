/** Lets the daemon simulate events, and shows where the result differs from the present. @module */
import { useState } from "preact/hooks";
import { counted } from "../../../base/text/counted.ts";
import type { SimulationDocument } from "../../../explain/simulation.ts";
import type { ResourceStatus } from "../../../node/view.ts";
import { useAnswer } from "../api/use_answer.ts";
import { post, type SimulatedEvents } from "../changes/task.ts";
import { hostsOf } from "../services/service.ts";
import { useConsole } from "../shell/context.ts";
import { Table, type TableRow } from "../ui/card.tsx";
import { durationText, timeText } from "../ui/format.ts";
import { State } from "../ui/icon.tsx";
import { Loading, Notice } from "../ui/notice.tsx";

const LIMIT_MS = 10 * 60_000;
const ROWS_MAX = 50;

export function Outlook({ events }: { readonly events: SimulatedEvents }) {
  // The simulation begins from the cluster as it is now, so that is what it is compared with.
  const [{ resources, at }] = useState(useConsole().status);
  const request = post("/v1/simulate", { events });
  const { answer, problem } = useAnswer<SimulationDocument>(request, { limitMs: LIMIT_MS });
  if (problem !== null) {
    return (
      <Notice tone="warn" title="The simulation is not available">
        <p>{problem.why}</p>
      </Notice>
    );
  }
  if (answer === null) return <Loading text="Simulating…" />;
  const rows = rowsOf(resources, answer);
  return (
    <>
      {!answer.quorate && <Notice tone="bad" title="The remaining hosts have no quorum" />}
      {answer.faults.map((fault) => (
        <Notice key={fault} tone="warn" title={`Not in force: ${fault}`} />
      ))}
      {rows.length === 0
        ? <p>No resource starts, stops or moves.</p>
        : <Table head={["Resource", "Now", "Then", "After"]} rows={rows.slice(0, ROWS_MAX)} />}
      {rows.length > ROWS_MAX && <p>And {counted(rows.length - ROWS_MAX, "more resource")}.</p>}
      <p class="muted small">
        Simulated from the state at{" "}
        {timeText(Date.parse(at))}, assuming that every start succeeds at once.
      </p>
    </>
  );
}

/** What would go down comes first. */
function rowsOf(
  before: readonly ResourceStatus[],
  { resources, lines }: SimulationDocument,
): TableRow[] {
  const hostsNow = new Map(before.map((each) => {
    return [each.id, each.state === "started" ? hostsOf(each).toSorted().join(", ") : ""];
  }));
  const starts = new Map(
    lines.filter(({ code, seconds }) => code === "ha.started" && seconds >= 0)
      .map(({ args, seconds }) => [args.id, seconds]),
  );
  const simulated = new Set(resources.map(({ id }) => id));
  const removed = before.filter(({ id }) => !simulated.has(id))
    .map(({ id }) => ({ id, runs: false, wanted: false, why: "", node: null, nodes: undefined }));
  const isLost = ({ runs, wanted }: { runs: boolean; wanted: boolean }) => wanted && !runs;
  const all = [...resources, ...removed].sort((a, b) => Number(isLost(b)) - Number(isLost(a)));
  return all.flatMap((each) => {
    const { id, runs, node, nodes, why } = each;
    const now = hostsNow.get(id) ?? "";
    const then = runs ? (nodes ?? [node]).toSorted().join(", ") : "";
    if (now === then) return [];
    const seconds = runs ? starts.get(id) : undefined;
    const outcome = runs ? <State tone="good" text={`Runs on ${then}`} /> : (
      <>
        <State tone={isLost(each) ? "bad" : "idle"} text={isLost(each) ? "Down" : "Stopped"} />
        {isLost(each) && <p class="detail indented">{why}</p>}
      </>
    );
    const after = seconds === undefined ? null : durationText(Math.ceil(seconds));
    return [{ key: id, cells: [id, now || null, outcome, after] }];
  });
}
