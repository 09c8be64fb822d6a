/** Where a service is backed up, and how old its last backup and trial are. @module */
import { summarizeTask } from "../../../explain/services/backup_ages.ts";
import { useConsole } from "../shell/context.ts";
import { Card, Facts } from "../ui/card.tsx";
import { DateTime } from "../ui/text.tsx";

export function BackupCard({ name }: { readonly name: string | undefined }) {
  const { at, service_backups: all } = useConsole().status;
  const state = all?.find(({ service }) => service === name);
  if (state === undefined) return null;
  const facts = {
    "Last backup": summarizeTask("backup", state, at),
    "Last successful trial": summarizeTask("trial", state, at),
    "Next backup": state.backup.due_at && <DateTime ms={Date.parse(state.backup.due_at)} />,
    "Repository": state.repository,
  };
  return (
    <Card title="Backups">
      <Facts facts={facts} />
    </Card>
  );
}
