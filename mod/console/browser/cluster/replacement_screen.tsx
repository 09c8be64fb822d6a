/** Leads through the replacement of a dead host, one step after the other. @module */
import type { ComponentChildren } from "preact";
import type { HostNeed } from "../../../api/node/membership_node.ts";
import { replaceCommand } from "../../../explain/services/waiting.ts";
import { useAnswer } from "../api/use_answer.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { admitSuccessorTask, askForNeeds, removeDeadTask } from "../changes/tasks/replacement.ts";
import { copiesOf } from "../services/copies.ts";
import { CopiesCard } from "../services/copies_card.tsx";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, ScreenHead } from "../ui/card.tsx";
import { Copyable } from "../ui/copyable.tsx";
import { State } from "../ui/icon.tsx";
import { Awaited, Notice } from "../ui/notice.tsx";
import {
  findReplacementStage,
  listPreparations,
  reasonToUseSsh,
  type ReplacementStage,
} from "./replacement.ts";

const RECHECK_MS = 5000;

export function ReplacementScreen({ name }: { readonly name: string }) {
  const { status, mayChange } = useConsole();
  const stage = findReplacementStage(name, status);
  const hasJoined = stage === "copy" || stage === "done";
  const request = mayChange && !hasJoined ? askForNeeds(name) : null;
  const loaded = useAnswer<{ needs: readonly HostNeed[] }>(request, { everyMs: RECHECK_MS });
  return (
    <>
      <ScreenHead title={`Replace ${name}`} />
      {hasJoined && <Outcome name={name} stage={stage} />}
      {!hasJoined && !mayChange && (
        <Notice tone="note" title="Only a login that may make changes can replace a host" />
      )}
      {request !== null && (
        <Awaited loaded={loaded} text="Checking that no data would be lost…">
          {({ needs }) => <Steps name={name} stage={stage} needs={needs} />}
        </Awaited>
      )}
      <CopiesCard copies={copiesOf(status)} />
    </>
  );
}

interface StageProps {
  readonly name: string;
  readonly stage: ReplacementStage;
}

function Steps({ name, stage, needs }: StageProps & { readonly needs: readonly HostNeed[] }) {
  const { status } = useConsole();
  const reason = reasonToUseSsh(needs, status);
  if (reason !== null) {
    return (
      <Card title="This replacement needs the command line">
        <p>{reason} Run this command on {status.node?.name}, which does that over SSH:</p>
        <Copyable text={replaceCommand(name, status)} what="command" />
      </Card>
    );
  }

  const remove = stage === "remove"
    ? <TaskButton label={`Remove the old ${name}`} task={removeDeadTask(name)} isPrimary />
    : <State tone="good" text="Done" />;
  const join = stage === "join" && (
    <TaskButton label="Create a ticket" task={admitSuccessorTask(name, status)} isPrimary />
  );
  return (
    <>
      <Card title="1. Prepare the new host">
        <ul class="steps">
          {listPreparations(name, needs, status).map((text) => <li key={text}>{text}</li>)}
        </ul>
      </Card>
      <Step title={`2. Remove the old ${name}`} action={remove}>
        No data is lost, because {name}{" "}
        has no replica that is the only current one. The old host cannot return afterwards.
      </Step>
      <Step title={`3. Let the new ${name} join`} action={join}>
        You get a ticket, and one command to run on the new host. pentad then copies the data to
        that host, while the services go on.
      </Step>
    </>
  );
}

interface StepProps {
  readonly title: string;
  readonly action: ComponentChildren;
  readonly children: ComponentChildren;
}

function Step({ title, action, children }: StepProps) {
  return (
    <Card title={title} actions={action}>
      <p>{children}</p>
    </Card>
  );
}

function Outcome({ name, stage }: StageProps) {
  const [tone, title] = stage === "done"
    ? ["good", `${name} is a member, and its replicas are up to date`] as const
    : ["busy", `${name} is a member, and pentad is copying the data to it`] as const;
  return (
    <Notice tone={tone} title={title}>
      <p>
        <a href={hrefOf("services")}>The first screen</a>{" "}
        says whether the services are protected, and what {name} still lacks for them.
      </p>
    </Notice>
  );
}
