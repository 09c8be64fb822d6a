/** The incidents that this node has recorded, and one of them in detail. @module */
import type { Incident } from "../api/documents.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { SampleCharts } from "../charts/sample_charts.tsx";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, ScreenHead, Table } from "../ui/card.tsx";
import { dateText, timeText, zoneText } from "../ui/format.ts";
import { Awaited, Notice } from "../ui/notice.tsx";
import { useReveal } from "../ui/use_reveal.ts";
import { Instruction } from "../ui/text.tsx";
import { spanOf } from "./lanes.ts";
import { Timeline } from "./timeline.tsx";

const INCIDENTS = get("/v1/explain?list=true&summary=true&services=true");
/** A host that returns adds its own account, which the status does not announce. */
const RELOAD_MS = 15_000;
const LISTED_MAX = 50;
const EVENTS_MAX = 200;

export function IncidentsScreen({ selected }: { readonly selected: string }) {
  const { node, incident } = useConsole().status;
  const loaded = useAnswer<{ incidents: readonly Incident[] }>(INCIDENTS, {
    version: incident?.to,
    everyMs: RELOAD_MS,
  });
  const self = node?.name ?? "";
  return (
    <>
      <ScreenHead title="Incidents" note={`as ${self} recorded them; times are ${zoneText()}`} />
      <Awaited loaded={loaded}>
        {({ incidents }) => (
          <Incidents all={incidents.toReversed()} selected={selected} self={self} />
        )}
      </Awaited>
    </>
  );
}

interface IncidentsProps {
  /** Newest first. */
  readonly all: readonly Incident[];
  readonly selected: string;
  readonly self: string;
}

function Incidents({ all, selected, self }: IncidentsProps) {
  const details = useReveal(selected);
  // Each node numbers its incidents, so a number alone could mean another one after a takeover.
  const keyOf = ({ id }: Incident) => `${self}-${id}`;
  const shown = all.find((each) => keyOf(each) === selected) ?? all[0];
  if (shown === undefined) {
    return (
      <div class="card empty">
        <h2>No incidents</h2>
        <p class="muted">{self} has recorded no failure of a host, a link, a disk or a service.</p>
      </div>
    );
  }
  return (
    <div class="columns incidents">
      <div ref={details} class="stack wide revealed" tabindex={-1}>
        <Details key={shown.id} incident={shown} self={self} />
      </div>
      <Card title="All incidents" note={String(all.length)} isFlush>
        <ul class="choices">
          {all.slice(0, LISTED_MAX).map((each) => (
            <li key={each.id}>
              <a href={hrefOf("incidents", keyOf(each))} aria-current={each === shown}>
                <strong>{dateText(beginOf(each))}</strong>
                <span class="detail">{each.summary.because}</span>
              </a>
            </li>
          ))}
        </ul>
      </Card>
    </div>
  );
}

function beginOf({ summary }: Incident): number {
  return summary.timeline[0]?.ms ?? 0;
}

function Details({ incident, self }: { readonly incident: Incident; readonly self: string }) {
  const { summary, prevention } = incident;
  const rows = summary.timeline.slice(0, EVENTS_MAX).map((event, at) => ({
    key: String(at),
    cells: [
      timeText(event.ms),
      event.node ?? self,
      event.stream,
      <div key="text">{event.sentence}</div>,
    ],
  }));
  const cut = summary.timeline.length > EVENTS_MAX && `the first ${EVENTS_MAX}`;
  return (
    <>
      <Card title={dateText(beginOf(incident))}>
        <p class="cause">{summary.because}</p>
        {summary.moved !== "" && <p class="muted">Moved: {summary.moved}</p>}
        <Timeline summary={summary} self={self} />
        {prevention.map((advice) => (
          <Notice key={advice} tone="note" title="For next time">
            <p>
              <Instruction text={advice} />
            </p>
          </Notice>
        ))}
      </Card>
      <SampleCharts title="Before and after" span={spanOf(summary)} />
      <Card title="Events" note={cut} isFlush>
        <Table head={["Time", "Host", "Stream", "Event"]} rows={rows} isTerse />
      </Card>
    </>
  );
}
