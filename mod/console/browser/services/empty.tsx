/** The first steps: of a host without a cluster, and of a cluster without services. @module */
import { TaskButton } from "../changes/task_button.tsx";
import { INIT_TASK, JOIN_TASK } from "../changes/tasks/cluster.ts";
import { ADD_TASK, protectTask } from "../changes/tasks/definitions.ts";
import { useConsole } from "../shell/context.ts";
import { Card } from "../ui/card.tsx";

export function NoCluster() {
  return (
    <div class="card empty">
      <h1>This host is not in a cluster</h1>
      <p class="muted">
        Create one with <code>pentad init NAME</code>, or join one with{" "}
        <code>pentad join HOST</code>.
      </p>
      <div class="actions">
        <TaskButton label="Create a cluster" task={INIT_TASK} isPrimary />
        <TaskButton label="Join with a ticket" task={JOIN_TASK} />
      </div>
    </div>
  );
}

export function NoServices() {
  const host = useConsole().status.node?.name ?? "";
  return (
    <Card title="Services" isFlush>
      <div class="empty">
        <p class="muted">
          Protect a service that already runs on{" "}
          {host}, and another host takes it over with its data. Or add a single resource, such as an
          address or a command.
        </p>
        <div class="actions">
          <TaskButton label="Protect a service" task={protectTask(host)} isPrimary />
          <TaskButton label="Add a resource" task={ADD_TASK} />
        </div>
      </div>
    </Card>
  );
}
