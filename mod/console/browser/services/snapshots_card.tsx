/** The snapshots of a service, and how much of their room is used. @module */
import { formatBytes } from "../../../base/size.ts";
import {
  describeKind,
  type SnapshotList,
  type SnapshotsStatus,
} from "../../../base/snapshots/status.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { snapshotTask } from "../changes/tasks/services.ts";
import { useConsole } from "../shell/context.ts";
import { Card, Table } from "../ui/card.tsx";
import { zoneText } from "../ui/format.ts";
import { Awaited } from "../ui/notice.tsx";
import { DateTime } from "../ui/text.tsx";

const RELOAD_MS = 5000;

export function SnapshotsCard({ id }: { readonly id: string }) {
  const found = useConsole().status.snapshots?.find(({ service }) => id === `group:${service}`);
  return found === undefined ? null : <ListCard status={found} />;
}

function ListCard({ status }: { readonly status: SnapshotsStatus }) {
  const { service, used_bytes: used, pool_bytes: size } = status;
  const request = get(`/v1/services/${encodeURIComponent(service)}/snapshots`);
  const loaded = useAnswer<SnapshotList>(request, { everyMs: RELOAD_MS });
  const rowsOf = ({ snapshots }: SnapshotList) =>
    snapshots.map((each) => ({
      key: String(each.id),
      cells: [
        <DateTime key="time" ms={Date.parse(each.taken_at)} />,
        each.id,
        each.name,
        describeKind(each),
      ],
    })).reverse();

  return (
    <Card
      title="Snapshots"
      note={size && `with the files, ${formatBytes(used ?? 0)} of ${formatBytes(size)}`}
      actions={<TaskButton label="Take one" task={snapshotTask(service)} />}
      isFlush
    >
      <Awaited loaded={loaded}>
        {(list) => (
          <Table head={[`Taken (${zoneText()})`, "ID", "Name", "Kind"]} rows={rowsOf(list)} />
        )}
      </Awaited>
    </Card>
  );
}
