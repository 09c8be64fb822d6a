/** Draws an incident to scale. @module */
import { formatMillis } from "../../../base/time.ts";
import type { IncidentSummary } from "../../../explain/incident_summary.ts";
import { useConsole } from "../shell/context.ts";
import { durationText, timeText } from "../ui/format.ts";
import { type Bar, barsOf, type Lane, type Lanes, lanesOf, type Phase } from "./lanes.ts";

const PHASES: Readonly<Record<Phase, string>> = {
  detection: "Detection",
  proof: "Proof of death",
  start: "Start",
};

export function Timeline(
  { summary, self }: { readonly summary: IncidentSummary; readonly self: string },
) {
  const axis = lanesOf(summary, self, useConsole().status.nodes.map(({ name }) => name));
  const last = summary.takeovers.at(-1);
  const bars = last === undefined ? [] : barsOf(last);
  return (
    <>
      {last && (
        <dl class="phases">
          <div>
            <dt>Outage</dt>
            <dd>{formatMillis(last.ms - barsOf(last)[0].from)}</dd>
          </div>
          {bars.map(({ phase, from, to }) => (
            <div key={phase}>
              <dt>
                <span class={`swatch ${phase}`} />
                {PHASES[phase]}
              </dt>
              <dd>{formatMillis(to - from)}</dd>
            </div>
          ))}
        </dl>
      )}
      <div class="timeline" role="img" aria-label="The phases and events on each host, to scale">
        {axis.lanes.map((lane) => <LaneView key={lane.host} lane={lane} axis={axis} />)}
        <div class="row axis">
          <span>{timeText(axis.from)}</span>
          <div class="track">
            {axis.ticks.map((seconds) => (
              <span key={seconds} style={{ left: percentOf(axis.from + 1000 * seconds, axis) }}>
                {seconds === 0 ? "0" : durationText(seconds)}
              </span>
            ))}
          </div>
        </div>
      </div>
    </>
  );
}

function percentOf(ms: number, { from, to }: Lanes): string {
  return `${100 * (ms - from) / (to - from)}%`;
}

function LaneView({ lane, axis }: { readonly lane: Lane; readonly axis: Lanes }) {
  const grid = axis.ticks.map((seconds) => (
    <span
      key={seconds}
      class="grid"
      style={{ left: percentOf(axis.from + 1000 * seconds, axis) }}
    />
  ));
  const bar = ({ phase, from, to }: Bar) => (
    <span
      key={phase}
      class={`bar ${phase}`}
      title={`${PHASES[phase]}: ${formatMillis(to - from)}`}
      style={{ left: percentOf(from, axis), width: percentOf(axis.from + to - from, axis) }}
    >
      <span>{PHASES[phase]}</span>
    </span>
  );
  return (
    <div class="lane">
      <div class="row">
        <strong>{lane.host}</strong>
        <div class="track">
          {grid}
          {lane.events.map(({ ms, sentence }, at) => (
            <span
              key={`event ${at}`}
              class="event"
              title={`${timeText(ms)} ${sentence}`}
              style={{ left: percentOf(ms, axis) }}
            />
          ))}
        </div>
      </div>
      {lane.rows.map(({ label, bars }, at) => (
        <div key={at} class="row">
          <span>{label}</span>
          <div class="track">{grid}{bars.map(bar)}</div>
        </div>
      ))}
    </div>
  );
}
