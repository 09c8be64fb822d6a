/** The list of services. It renders one page of them, so that thousands cost no more than a few. @module */
import { useState } from "preact/hooks";
import type { StatusDocument } from "../../../node/view.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { ADD_TASK, GROUP_TASK, protectTask } from "../changes/tasks/definitions.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, Table, type TableRow } from "../ui/card.tsx";
import { State } from "../ui/icon.tsx";
import { type Copies, copiesOf } from "./copies.ts";
import {
  endpointsOf,
  findEvidence,
  formatDiskUse,
  hostsOf,
  isGroup,
  nameOf,
  type Service,
  servicesOf,
  showState,
  uptimeOf,
  verdictOf,
} from "./service.ts";

const PAGE_ROWS = 50;
/** A shorter list needs no filter. */
const FILTER_FROM = 9;
/** A service's own screen names the other paths and clients. */
const NAMED_MAX = 1;
const HEAD = ["Service", "State", "Address", "Host", "Uptime", "Copies", "If its host dies"];
/** What needs attention comes first, and what should not run comes last. */
const RANKS: Readonly<Record<string, number>> = {
  "ha.not-running": 0,
  "ha.unprotected": 1,
  "ha.protection-unknown": 1,
  "ha.unmanaged": 3,
};

export function ServiceTable() {
  const { status } = useConsole();
  const [filter, setFilter] = useState("");
  const [limit, setLimit] = useState(PAGE_ROWS);
  const all = servicesOf(status);
  const found = all.filter((each) => matches(each, filter.trim().toLowerCase())).sort(compare);
  const copies = copiesOf(status);
  const actions = (
    <>
      {(all.length >= FILTER_FROM || filter !== "") && (
        <input
          type="search"
          aria-label="Filter by name, address or host"
          placeholder="Filter"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      )}
      <TaskButton label="Protect a service" task={protectTask(status.node?.name ?? "")} isPrimary />
      <TaskButton label="Add a resource" task={ADD_TASK} />
      {status.resources.length > 1 && <TaskButton label="Group" task={GROUP_TASK} />}
    </>
  );
  return (
    <Card title="Services" note={String(all.length)} actions={actions} isFlush>
      <Table head={HEAD} rows={found.slice(0, limit).map((each) => rowOf(each, copies, status))} />
      {found.length === 0 && <p class="table-foot muted">No service matches the filter.</p>}
      {found.length > limit && (
        <p class="table-foot">
          <span class="muted">{limit} of {found.length}</span>
          <button type="button" class="button" onClick={() => setLimit(limit + PAGE_ROWS)}>
            Show more
          </button>
        </p>
      )}
    </Card>
  );
}

function matches(service: Service, text: string): boolean {
  if (text === "") return true;
  const ids = service.members.map(({ id }) => id);
  return [service.id, ...ids, ...endpointsOf(service), ...hostsOf(service)]
    .some((word) => word.toLowerCase().includes(text));
}

function compare(a: Service, b: Service): number {
  const rankOf = ({ protection }: Service) => RANKS[protection?.code ?? ""] ?? 2;
  const bareName = ({ id }: Service) => id.slice(id.indexOf(":"));
  return rankOf(a) - rankOf(b) || (bareName(a) < bareName(b) ? -1 : 1);
}

function rowOf(service: Service, copies: readonly Copies[], status: StatusDocument): TableRow {
  const { id, members, row } = service;
  const own = copies.filter((each) => members.some((member) => member.id === each.id));
  const summary = (own.find((each) => each.summary.tone !== "good") ?? own[0])?.summary;
  const verdict = verdictOf(service, status);
  return {
    key: id,
    cells: [
      <div key="text">
        <a href={hrefOf("services", id)}>{row?.name ?? nameOf(id)}</a>
        {isGroup(id) && !row && <p class="detail">{members.map((each) => each.id).join(", ")}</p>}
      </div>,
      <State key="state" {...showState(service)} />,
      endpointsOf(service).join(", ") || null,
      hostsOf(service).join(", ") || null,
      uptimeOf(service),
      summary
        ? (
          <div key="copies" class="unbroken">
            <State {...summary} />
            <p class="detail indented">{formatDiskUse(service, status)}</p>
          </div>
        )
        : row
        ? <span key="copies" class="muted unbroken">No replicated data</span>
        : null,
      verdict && (
        <>
          <State {...verdict} />
          {verdict.tone !== "warn" && <p class="detail indented">{verdict.detail}</p>}
          {findEvidence(service, status, NAMED_MAX).map(([label, text]) => (
            <p key={label} class="detail indented evidence">{label}: {text}</p>
          ))}
        </>
      ),
    ],
  };
}
