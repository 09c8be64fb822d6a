/** Where the copies of replicated data are, and whether they are current. @module */
import { Card, Table } from "../ui/card.tsx";
import { State } from "../ui/icon.tsx";
import type { Copies } from "./copies.ts";

export function CopiesCard({ copies }: { readonly copies: readonly Copies[] }) {
  if (copies.length === 0) return null;
  const rows = copies.map(({ id, kind, hosts }) => ({
    key: id,
    cells: [
      id,
      kind,
      <div key="hosts" class="states aligned">
        {hosts.map(({ node, tone, text }) => (
          <State key={node} tone={tone} text={`${node}: ${text}`} />
        ))}
      </div>,
    ],
  }));
  return (
    <Card title="Replicated data" isFlush>
      <Table head={["Data", "Kind", "Copies"]} rows={rows} isTerse />
    </Card>
  );
}
