/**
 * The hosts, the witness, and the streams between them. The lines are SVG; what can be clicked is a
 * link on top of it, so that the keyboard and screen readers reach it too.
 *
 * @module
 */
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { counted } from "../../../base/text/counted.ts";
import type { NodeStatus, StatusDocument } from "../../../node/view.ts";
import { isThere } from "../../../node/votes.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Icon, State } from "../ui/icon.tsx";
import { type Shown, shownState } from "../ui/states.ts";
import { useWidth } from "../ui/use_width.ts";
import { between, type Box, type Layout, layoutOf, parallel, type Point } from "./layout.ts";
import { linkBetween, type LinkState, streamBetween, witnessState } from "./links.ts";

/** More hosts would be a tangle. The table lists all of them. */
const HOSTS_MAX = 6;

interface Link {
  readonly nodes: readonly [NodeStatus, NodeStatus];
  readonly ends: readonly [Point, Point];
  readonly state: LinkState;
}

export function Picture({ selected }: { readonly selected: string }) {
  const { status } = useConsole();
  const frame = useRef<HTMLDivElement>(null);
  const width = useWidth(frame);
  const nodes = drawnOf(status.nodes);
  const layout = layoutOf(width, nodes.length, status.witness !== undefined);
  const links = linksOf(nodes, layout, status);
  const left = status.nodes.length - nodes.length;
  return (
    <>
      <div ref={frame} class="picture" style={{ height: `${layout.height}px` }}>
        {width > 0 && (
          <>
            <svg width={width} height={layout.height} aria-hidden="true">
              {links.map((link, at) => <Ribbon key={at} link={link} layout={layout} />)}
              {status.witness && <WitnessLines nodes={nodes} layout={layout} />}
            </svg>
            <Boxes nodes={nodes} layout={layout} selected={selected} />
            {nodes.length === 2 && links[0] && (
              <StreamLabels link={links[0]} layout={layout} selected={selected} />
            )}
          </>
        )}
      </div>
      <LinkFaults links={links} />
      {left > 0 && <p class="muted">The table lists {counted(left, "more host")}.</p>}
    </>
  );
}

/** In a large cluster: this node, and then those that are not online. */
function drawnOf(nodes: readonly NodeStatus[]): readonly NodeStatus[] {
  const rankOf = ({ self, state }: NodeStatus) => self ? 0 : state === "online" ? 2 : 1;
  const chosen = nodes.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, HOSTS_MAX);
  return nodes.filter((node) => chosen.includes(node));
}

function linksOf(nodes: readonly NodeStatus[], { hosts }: Layout, status: StatusDocument): Link[] {
  const placed = nodes.map((node, at) => ({ node, point: hosts[at] ?? { x: 0, y: 0 } }));
  return placed.flatMap((a, at) =>
    placed.slice(at + 1).map((b) => ({
      nodes: [a.node, b.node],
      ends: [a.point, b.point],
      state: linkBetween(a.node, b.node, status),
    }))
  );
}

function linesOf({ nodes, ends, state }: Link, { spacing }: Layout, { streams }: StatusDocument) {
  return streams.map((stream, at) => ({
    name: stream.name,
    state: streamBetween(nodes, state, stream),
    ends: parallel(...ends, (at - (streams.length - 1) / 2) * spacing),
  }));
}

function Ribbon({ link, layout }: { readonly link: Link; readonly layout: Layout }) {
  const { status } = useConsole();
  return (
    <g>
      {linesOf(link, layout, status).map(({ name, state, ends }) => (
        <g
          key={name}
          onClick={() => location.assign(hrefOf("cluster", "stream", name))}
        >
          <Line points={ends} kind={`${name} ${state}`} />
          <Line points={ends} kind="target" />
        </g>
      ))}
      {link.state === "broken" && layout.hosts.length > 2 && <Break at={between(...link.ends)} />}
    </g>
  );
}

function WitnessLines(
  { nodes, layout }: { readonly nodes: readonly NodeStatus[]; readonly layout: Layout },
) {
  const reached = useConsole().status.witness?.reached_by ?? [];
  const { hosts, witness } = layout;
  return (
    <g>
      {nodes.map(({ name, state }, at) => {
        const host = hosts[at] ?? witness;
        const isBroken = !reached.includes(name) || state === "down";
        const corner = hosts.length <= 2 ? { x: host.x, y: witness.y } : between(host, witness);
        return (
          <g key={name}>
            <Line points={[host, corner, witness]} kind={isBroken ? "broken" : "storage ok"} />
            {isBroken && <Break at={corner} />}
          </g>
        );
      })}
    </g>
  );
}

function Line({ points, kind }: { readonly points: readonly Point[]; readonly kind: string }) {
  return (
    <polyline
      class={`line ${kind}`}
      points={points.map(({ x, y }) => `${x},${y}`).join(" ")}
    />
  );
}

function Break({ at }: { readonly at: Point }) {
  return (
    <g class="break" transform={`translate(${at.x} ${at.y})`}>
      <circle r="13" />
      <path d="M-5-5l10 10m0-10l-10 10" />
    </g>
  );
}

interface Drawn {
  readonly layout: Layout;
  /** The address of the selection. */
  readonly selected: string;
}

function StreamLabels({ link, layout, selected }: Drawn & { readonly link: Link }) {
  return (
    <>
      {linesOf(link, layout, useConsole().status).map(({ name, state, ends }) => {
        const { x, y } = between(...ends);
        const href = hrefOf("cluster", "stream", name);
        return (
          <a
            key={name}
            class={`stream-label ${name} ${state}`}
            href={href}
            aria-current={href === selected}
            style={{ left: `${x}px`, top: `${y}px` }}
          >
            {state === "broken" && <Icon tone="bad" />}
            {state === "degraded" && <Icon tone="warn" />}
            {name}
            <span class="unseen">: {state}</span>
          </a>
        );
      })}
    </>
  );
}

function Boxes({ nodes, layout, selected }: Drawn & { readonly nodes: readonly NodeStatus[] }) {
  const { status } = useConsole();
  const box = (place: Box, shown: Shown, href: string, title: string, more: ComponentChildren) => (
    <a
      key={href}
      class={`host ${shown.tone}`}
      href={href}
      aria-current={href === selected}
      style={{
        left: `${place.x}px`,
        top: `${place.y}px`,
        width: `${place.width}px`,
        minHeight: `${place.height}px`,
      }}
    >
      <strong>{title}</strong>
      <State {...shown} />
      {more}
    </a>
  );
  const hosts = nodes.map(({ name, state, resources, self }, at) => {
    const roles = [self && "this page", name === status.dc && "manager"];
    const lines = [
      isThere(state) && counted(resources.length, "resource"),
      ...nodes.length <= 2 ? roles : [],
    ];
    const more = lines.map((line, index) => line && <span key={index} class="detail">{line}</span>);
    const href = hrefOf("cluster", "host", name);
    return box(layout.hosts[at] ?? layout.witness, shownState(state), href, name, more);
  });
  const witness = status.witness &&
    box(layout.witness, witnessState(status), hrefOf("cluster", "witness"), "Witness", null);
  return <>{hosts}{witness}</>;
}

/** Says in words what the lines show. */
function LinkFaults({ links }: { readonly links: readonly Link[] }) {
  const faults = links.filter(({ state }) => state !== "ok");
  if (faults.length === 0) return null;
  return (
    <div class="states">
      {faults.map(({ nodes: [a, b], state }) => (
        <State
          key={`${a.name} ${b.name}`}
          tone={state === "broken" ? "bad" : "warn"}
          text={`Link between ${a.name} and ${b.name}: ${state}`}
        />
      ))}
    </div>
  );
}
