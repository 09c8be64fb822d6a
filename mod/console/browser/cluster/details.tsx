/** What a click on a host, the witness or a stream opens. @module */
import { firstOf } from "../../../base/text/first_of.ts";
import { whenTaken, wordOf } from "../../../explain/outlook.ts";
import { describeTakeover } from "../../../explain/services/waiting.ts";
import type { NodeStatus, StreamStatus } from "../../../node/view.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { WITNESS_TASK } from "../changes/tasks/cluster.ts";
import * as tasks from "../changes/tasks/hosts.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, Facts } from "../ui/card.tsx";
import { durationText, timeText } from "../ui/format.ts";
import { State } from "../ui/icon.tsx";
import { Notice } from "../ui/notice.tsx";
import { shownState } from "../ui/states.ts";
import { Tail, type TailLine } from "../ui/tail.tsx";
import { isInContact, witnessState } from "./links.ts";
import { Outlook } from "./outlook.tsx";

const NAMED_MAX = 12;
const PURPOSES: Readonly<Record<StreamStatus["name"], string>> = {
  heartbeat: "Who is alive, and who has the majority.",
  config: "Replicates the cluster's files to every host.",
  ha: "Where each service runs, and the leases that allow it.",
  storage: "Signs of life and locks on shared disks and the witness.",
  join: "Admits new hosts.",
};

export function HostDetails({ node }: { readonly node: NodeStatus }) {
  const { name, state, self } = node;
  const { resources } = useConsole().status;
  if (!isInContact(state)) return <SilentHost node={node} />;
  const actions = (
    <>
      {state === "maintenance"
        ? <TaskButton label="End maintenance" task={tasks.endMaintenanceTask(name)} />
        : <TaskButton label="Begin maintenance" task={tasks.drainTask(name)} />}
      <TaskButton label="Rehearse" task={tasks.rehearseTask(name)} />
      {/* A node cannot watch its own failure. */}
      {!self && <TaskButton label="Drill" task={tasks.drillTask(name)} />}
    </>
  );
  // The simulator cannot know all that the verdict knows, such as data on a local disk.
  const exposed = resources.filter((each) =>
    each.node === name && each.protection?.code === "ha.unprotected"
  );
  const reasons = Map.groupBy(exposed, ({ protection }) => protection?.reason ?? "");
  return (
    <Card title={`What if ${name} dies?`} actions={actions}>
      {node.resources.length > exposed.length && <p>A takeover can begin {whenTaken(node)}.</p>}
      {[...reasons].map(([reason, some]) => (
        <Notice
          key={reason}
          tone="warn"
          title={`Not protected: ${firstOf(some.map(({ id }) => id), NAMED_MAX)}`}
        >
          <p>{reason}</p>
        </Notice>
      ))}
      <Outlook
        key={`${state} ${node.resources}`}
        events={[{ event: "power", node: name, to: "off" }]}
      />
    </Card>
  );
}

function SilentHost({ node }: { readonly node: NodeStatus }) {
  const { name, state, silent_ms: silentMs } = node;
  const { status, mayChange } = useConsole();
  const { ha, resources } = status;
  const isDead = ha.dead.includes(name);
  const waiting = resources.filter((each) => each.state === "fence" && each.node === name);
  const facts = {
    "State": <State {...shownState(state)} />,
    "Silent for": silentMs !== null && durationText(silentMs / 1000),
    "Death": isDead ? "proven" : "not proven yet",
    "Takeover": describeTakeover(node, status).replace(/^takeover /, ""),
    "Waiting": firstOf(waiting.map(({ id }) => id), NAMED_MAX),
  };
  // A wrong confirmation makes a service run twice, so it is offered only if the daemon asks for it.
  const steps = status.situations?.flatMap((situation) => situation.steps);
  const mayConfirm = steps?.some((step) => step.includes(`confirm-dead ${wordOf(name)} `)) ??
    !isDead;
  const actions = (
    <>
      {mayConfirm && <TaskButton label="Confirm dead" task={tasks.confirmDeadTask(name)} />}
      {mayChange && <a class="button" href={hrefOf("cluster", "replace", name)}>Replace</a>}
    </>
  );
  return (
    <Card title={name} actions={actions}>
      <Facts facts={facts} />
    </Card>
  );
}

export function WitnessDetails() {
  const { status } = useConsole();
  if (status.witness === undefined) return null;
  const { places, votes, held, reached_by: reached } = status.witness;
  const facts = {
    "State": <State {...witnessState(status)} />,
    "Place": places.join(", "),
    "Reached by": reached.join(", "),
    "Vote": held
      ? `held by ${status.node?.name}`
      : votes
      ? "breaks a tie between the hosts"
      : "none",
  };
  return (
    <Card title="Witness" actions={<TaskButton label="Replace" task={WITNESS_TASK} />}>
      <Facts facts={facts} />
    </Card>
  );
}

export function StreamDetails({ name }: Pick<StreamStatus, "name">) {
  const host = useConsole().status.node?.name;
  return (
    <Tail
      key={name}
      title={`Messages of the ${name} stream`}
      path={`/v1/capture?format=lines&stream=${name}`}
      parse={messageOf}
      whenEmpty="Waiting for the next message."
    >
      <p class="muted">{PURPOSES[name]} This is what {host} sends and receives.</p>
    </Tail>
  );
}

/** Reads `TIME STREAM FROM → TO: FIELDS`. Any other line reports a gap. */
function messageOf(line: string): TailLine | null {
  const [, at, ends, text] = /^(\S+Z) \S+ (.*?): (.*)$/.exec(line) ?? [];
  if (at === undefined || text === undefined) {
    return line === "" ? null : { source: "", text: line };
  }
  return { source: `${timeText(Date.parse(at))} ${ends}`, text };
}
