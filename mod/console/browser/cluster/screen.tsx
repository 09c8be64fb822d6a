/** The cluster as a picture, with its streams, its hosts and the last hour. @module */
import type { NodeStatus } from "../../../node/view.ts";
import { isThere } from "../../../node/votes.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { addHostTask, WITNESS_TASK } from "../changes/tasks/cluster.ts";
import { UPDATE_TASK } from "../changes/tasks/hosts.ts";
import { SampleCharts } from "../charts/sample_charts.tsx";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, ScreenHead, Table, type TableRow } from "../ui/card.tsx";
import { State } from "../ui/icon.tsx";
import { shownState } from "../ui/states.ts";
import { useReveal } from "../ui/use_reveal.ts";
import { HostDetails, StreamDetails, WitnessDetails } from "./details.tsx";
import { Picture } from "./picture.tsx";

const HEAD = [
  "Host",
  "State",
  "Vote",
  "Links up",
  "Round trip",
  "Watchdog",
  "Load",
  "Memory",
  "Version",
];

interface Selection {
  readonly kind: string;
  readonly name: string;
}

export function ClusterScreen({ selected: { kind, name } }: { readonly selected: Selection }) {
  const { status } = useConsole();
  const { nodes, streams, quorate, leader, witness } = status;
  const href = kind === "" ? "" : hrefOf("cluster", ...[kind, name].filter(Boolean));
  const details = useReveal(href);
  const host = nodes.find((each) => kind === "host" && each.name === name);
  const stream = streams.find((each) => kind === "stream" && each.name === name);
  const actions = (
    <>
      <TaskButton label="Add a host" task={addHostTask(status)} />
      <TaskButton label="Update all hosts" task={UPDATE_TASK} />
      {witness === undefined && nodes.length <= 2 && (
        <TaskButton label="Add a witness" task={WITNESS_TASK} />
      )}
    </>
  );
  const note = `${quorate ? "quorate" : "no quorum"} · ${leader ?? "no host"} leads`;
  return (
    <>
      <ScreenHead title="Cluster" note={note} actions={actions} />
      <div class="columns picture-and-streams">
        <Card title="Hosts and links" note="Choose a host or a stream">
          <Picture selected={href} />
        </Card>
        <Streams selected={href} />
      </div>
      <div ref={details} class="revealed" tabindex={-1}>
        {host && <HostDetails key={name} node={host} />}
        {stream && <StreamDetails name={stream.name} />}
        {kind === "witness" && <WitnessDetails />}
      </div>
      <Card title="Hosts" isFlush>
        <Table head={HEAD} rows={nodes.map(rowOf)} />
      </Card>
      <SampleCharts title="The last hour" span={null} />
    </>
  );
}

function Streams({ selected }: { readonly selected: string }) {
  const { streams, node } = useConsole().status;
  return (
    <Card title="Streams" note={`on ${node?.name}`} isFlush>
      <ul class="choices">
        {streams.map(({ name, state, now }) => {
          const href = hrefOf("cluster", "stream", name);
          return (
            <li key={name}>
              <a href={href} aria-current={href === selected} class={`stream ${name}`}>
                <strong>{name}</strong>
                <State {...shownState(state)} />
                <span class="detail">{now}</span>
              </a>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function rowOf(node: NodeStatus): TableRow {
  const { name, state, self, vote, links, rtt_ms: rttMs, armed, load, memory, version } = node;
  // A silent host's last measurements are not its present ones.
  const measured = (value: number | null, text: (value: number) => string) =>
    value === null || !isThere(state) ? null : text(value);
  const percent = (share: number) => `${Math.round(100 * share)} %`;
  return {
    key: name,
    cells: [
      <a key="name" href={hrefOf("cluster", "host", name)}>{name}</a>,
      <State key="state" {...shownState(state)} />,
      vote > 0 ? "yes" : "no",
      self ? null : links.replace("/", " of "),
      measured(rttMs, (ms) => `${ms.toFixed(1)} ms`),
      armed === null ? null : armed ? "on" : "none",
      measured(load, percent),
      measured(memory, percent),
      version ?? null,
    ],
  };
}
