/** One service: its state, what can be done with it, its definition and its logs. @module */
import type { Definition, Story } from "../api/documents.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { TaskButton } from "../changes/task_button.tsx";
import {
  changeServiceTask,
  editTask,
  growServerTask,
  unprotectTask,
} from "../changes/tasks/definitions.ts";
import * as tasks from "../changes/tasks/services.ts";
import { useOpenApi } from "../changes/use_open_api.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, Facts, ScreenHead, Table } from "../ui/card.tsx";
import { capitalized, zoneText } from "../ui/format.ts";
import { State } from "../ui/icon.tsx";
import { Awaited, Notice } from "../ui/notice.tsx";
import { shownState } from "../ui/states.ts";
import { Tail, type TailLine } from "../ui/tail.tsx";
import { DateTime, Instruction } from "../ui/text.tsx";
import { Remedies } from "./attention.tsx";
import { BackupCard } from "./backup_card.tsx";
import { copiesOf } from "./copies.ts";
import { CopiesCard } from "./copies_card.tsx";
import {
  endpointsOf,
  findEvidence,
  formatDiskUse,
  hostsOf,
  isGroup,
  nameOf,
  pathOf,
  type Service,
  serviceNamed,
  showState,
  uptimeOf,
  verdictOf,
} from "./service.ts";
import { SnapshotsCard } from "./snapshots_card.tsx";

const RELOAD_MS = 3000;
const STORY_LINES = 12;

export function ServiceScreen({ id }: { readonly id: string }) {
  const { status, mayChange } = useConsole();
  const service = serviceNamed(status, id);
  const group = status.groups?.find(({ members }) => members.includes(id));
  const crumbs = (
    <nav class="crumbs" aria-label="Breadcrumb">
      <a href={hrefOf("services")}>Services</a>
      {group && <a href={hrefOf("services", group.id)}>{nameOf(group.id)}</a>}
    </nav>
  );
  if (service === undefined) {
    return (
      <>
        {crumbs}
        <ScreenHead title={`There is no service ${id}`} />
      </>
    );
  }
  const copies = copiesOf(status).filter((each) =>
    service.members.some(({ id }) => id === each.id)
  );
  const logs = `/v1/ha/resources/${encodeURIComponent(id)}/logs?follow=true&lines=100`;
  return (
    <>
      {crumbs}
      <ScreenHead title={nameOf(id)} actions={<Actions service={service} />} />
      <div class="columns">
        <StateCard service={service} />
        <div class="stack wide">
          {isGroup(id) ? <Members service={service} /> : mayChange && <DefinitionCard id={id} />}
          <CopiesCard copies={copies} />
          <SnapshotsCard id={id} />
          <BackupCard name={service.row?.name} />
          <TakeoverCard service={service} hasCopies={copies.length > 0} />
        </div>
      </div>
      {mayChange && (
        <Tail title="Log" path={logs} parse={logLineOf} whenEmpty="Waiting for output." />
      )}
      {mayChange && !isGroup(id) && <StoryCard id={id} />}
    </>
  );
}

function Actions({ service }: { readonly service: Service }) {
  const { status } = useConsole();
  const { state, wanted, row } = service;
  const isWanted = wanted === "started";
  const isDatabase = service.id.startsWith("ocf:");
  const isServer = service.members.some(({ id }) => id.startsWith("server:"));
  const changeTask = isServer ? growServerTask : changeServiceTask;
  const canMove = state === "started" && tasks.targetsOf(service, status).length > 0;
  return (
    <>
      {(!isWanted || state === "error") && (
        <TaskButton label="Start" task={tasks.startTask(service)} isPrimary />
      )}
      {state === "started" && <TaskButton label="Restart" task={tasks.restartTask(service)} />}
      {canMove && <TaskButton label="Move" task={tasks.moveTask(service, status)} />}
      {isWanted && <TaskButton label="Stop" task={tasks.stopTask(service)} />}
      {row && !isDatabase && <TaskButton label="Change" task={changeTask(row.name)} />}
      {row && <TaskButton label="Unprotect" task={unprotectTask(row.name)} />}
      {(!row || isDatabase) && <TaskButton label="Remove" task={tasks.removeTask(service)} />}
    </>
  );
}

function StateCard({ service }: { readonly service: Service }) {
  const { id, reason, detail, protection, restarts, standby } = service;
  const { status } = useConsole();
  const verdict = verdictOf(service, status);
  const isProtected = protection?.code === "ha.protected";
  const remedy = verdict === null ? "" : protection?.remedy ?? "";
  const facts = {
    "State": <State {...showState(service)} />,
    "Host": hostsOf(service).join(", "),
    "Address": endpointsOf(service).join(", "),
    "Uptime": uptimeOf(service),
    "Disk": formatDiskUse(service, status),
    "Directories": status.services?.find(({ resource }) => resource === id)?.directories.join(", "),
    "If its host dies": verdict && (
      <>
        <State {...verdict} />
        <p>
          {[isProtected && protection.reason, verdict.detail].filter(Boolean).join("; ")}
        </p>
      </>
    ),
    "Remedy": remedy && (
      <>
        <p>
          <Instruction text={remedy} />
        </p>
        <Remedies fix={remedy} here={hrefOf("services", id)} />
      </>
    ),
    "Standby": standby,
    "Restarts": restarts,
    "Its host says": detail,
    "Reason": reason,
  };
  return (
    <Card title="State">
      <Facts facts={facts} />
    </Card>
  );
}

function TakeoverCard(
  { service, hasCopies }: { readonly service: Service; readonly hasCopies: boolean },
) {
  const facts = findEvidence(service, useConsole().status);
  if (service.row && !hasCopies) {
    facts.unshift(["replicated data", "none, so no file moves with it"]);
  }
  if (facts.length === 0) return null;
  const shown = facts.map((
    [label, text],
  ) => [capitalized(label), <Instruction key={label} text={text} />]);
  return (
    <Card title="In a takeover">
      <Facts facts={Object.fromEntries(shown)} />
    </Card>
  );
}

function Members({ service }: { readonly service: Service }) {
  const rows = service.members.map((member) => ({
    key: member.id,
    cells: [
      <a key="id" href={hrefOf("services", member.id)}>{member.id}</a>,
      <State key="state" {...shownState(member.state)} />,
      hostsOf(member).join(", ") || null,
      member.endpoint ?? null,
    ],
  }));
  return (
    <Card title="Members" note="in start order" isFlush>
      <Table head={["Resource", "State", "Host", "Address or path"]} rows={rows} />
    </Card>
  );
}

function DefinitionCard({ id }: { readonly id: string }) {
  const { config } = useConsole().status;
  const loaded = useAnswer<Definition>(get(pathOf(id)), { version: config.version });
  const api = useOpenApi().answer;
  const task = loaded.answer && api && editTask(id, loaded.answer.properties, api);
  return (
    <Card title="Definition" actions={<TaskButton label="Edit" task={task} />}>
      <Awaited loaded={loaded}>
        {({ properties, remarks }) => (
          <>
            {remarks !== "" && <Notice tone="warn" title={remarks} />}
            <div class="definition">
              <Facts facts={properties} />
            </div>
          </>
        )}
      </Awaited>
    </Card>
  );
}

function StoryCard({ id }: { readonly id: string }) {
  const request = get(`${pathOf(id)}/log?limit=${STORY_LINES}`);
  const loaded = useAnswer<Story>(request, { everyMs: RELOAD_MS });
  const rowsOf = ({ lines }: Story) =>
    lines.map(({ time, author, text, why }, at) => ({
      key: String(at),
      cells: [
        <DateTime key="time" ms={1000 * time} />,
        author,
        <div key="text">
          {text}
          <p class="detail">{why}</p>
        </div>,
      ],
    })).reverse();
  return (
    <Card title="Decisions" note="newest first" isFlush>
      <Awaited loaded={loaded}>
        {(story) => (
          <Table
            head={[`Time (${zoneText()})`, "By", "What and why"]}
            rows={rowsOf(story)}
            isTerse
          />
        )}
      </Awaited>
    </Card>
  );
}

/** Lines of the log, and notices of moves and gaps, all have a text. */
function logLineOf(line: string): TailLine | null {
  if (!line.startsWith("data:")) return null;
  const item: { id?: string; node?: string | null; text?: string } = JSON.parse(line.slice(5));
  if (item.text === undefined) return null;
  return { source: [item.node, item.id].filter(Boolean).join(" "), text: item.text };
}
