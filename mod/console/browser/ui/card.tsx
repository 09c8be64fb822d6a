/** The boxes, headings and tables of which the screens consist. @module */
import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";

interface CardProps {
  readonly title: string;
  /** Beside the title. */
  readonly note?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** True for a table or a list, which reaches the edges. */
  readonly isFlush?: boolean;
  readonly children: ComponentChildren;
}

export function Card({ title, note, actions, isFlush = false, children }: CardProps) {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <div class="card-head">
        <h2 id={id}>{title}</h2>
        {note && <span class="muted">{note}</span>}
        {actions && <div class="actions">{actions}</div>}
      </div>
      <div class={isFlush ? "card-flush" : "card-body stack"}>{children}</div>
    </section>
  );
}

export function ScreenHead(props: Pick<CardProps, "title" | "note" | "actions">) {
  return (
    <div class="screen-head">
      <h1>{props.title}</h1>
      {props.note && <span class="muted">{props.note}</span>}
      {props.actions && <div class="actions">{props.actions}</div>}
    </div>
  );
}

export interface TableRow {
  readonly key: string;
  /** The first one names the row. A narrow screen leaves out those that are null. */
  readonly cells: readonly ComponentChildren[];
}

interface TableProps {
  readonly head: readonly string[];
  readonly rows: readonly TableRow[];
  /** True if the cells need no headings on a narrow screen. One with a `div` gets a line of its own. */
  readonly isTerse?: boolean;
}

/** On a narrow screen, each row becomes a block in which each cell has its heading. */
export function Table({ head, rows, isTerse = false }: TableProps) {
  return (
    <table class={isTerse ? "table terse" : "table"}>
      <thead>
        <tr>{head.map((name) => <th key={name} scope="col">{name}</th>)}</tr>
      </thead>
      <tbody>
        {rows.map(({ key, cells: [first, ...others] }) => (
          <tr key={key}>
            <th scope="row">{first}</th>
            {others.map((cell, at) =>
              cell === null
                ? <td key={at} class="none">–</td>
                : <td key={at} data-label={head[at + 1]}>{cell}</td>
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Names and their values; those without a value are left out. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).filter(([, value]) => value).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
