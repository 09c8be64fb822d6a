/** Who changed what, with the differences, and the way back. @module */
import { useState } from "preact/hooks";
import { counted } from "../../../base/text/counted.ts";
import { txnText } from "../../../base/id.ts";
import type { HistoryEntry, HistoryPage, Transaction } from "../api/documents.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { undoTask } from "../changes/tasks/cluster.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, Facts, ScreenHead, Table, type TableRow } from "../ui/card.tsx";
import { Diffs } from "../ui/diff.tsx";
import { dateText, zoneText } from "../ui/format.ts";
import { State } from "../ui/icon.tsx";
import { Awaited } from "../ui/notice.tsx";
import { DateTime } from "../ui/text.tsx";
import { useReveal } from "../ui/use_reveal.ts";

/** Most transactions are pentad's own, so a page must be long to contain some of the others. */
const PAGE_ENTRIES = 300;
const OWN_AUTHOR = /^(ha|config|notifications)@/;

export function HistoryScreen({ selected }: { readonly selected: string }) {
  const { status, mayChange } = useConsole();
  const [showsOwn, setShowsOwn] = useState(false);
  /** The transaction before which the page begins; null for the newest page. */
  const [after, setAfter] = useState<number | null>(null);
  const request = get(
    `/v1/history?limit=${PAGE_ENTRIES}${after === null ? "" : `&after=${after}`}`,
  );
  const loaded = useAnswer<HistoryPage>(request, { version: after ?? status.config.version });
  const details = useReveal(selected);
  const next = loaded.answer?.next ?? null;
  const actions = (
    <>
      <label class="check">
        <input type="checkbox" onInput={(event) => setShowsOwn(event.currentTarget.checked)} />
        Include pentad's own
      </label>
      {after !== null && (
        <button type="button" class="button" onClick={() => setAfter(null)}>Newest</button>
      )}
      {next !== null && (
        <button type="button" class="button" onClick={() => setAfter(next)}>Older</button>
      )}
    </>
  );
  const table = ({ entries }: HistoryPage) => {
    const shown = entries.filter(({ author }) => showsOwn || !OWN_AUTHOR.test(author));
    if (shown.length === 0) {
      return (
        <p class="table-foot muted">None among these {counted(entries.length, "transaction")}.</p>
      );
    }
    return (
      <Table
        head={["Change", "By", "Time", "Number"]}
        rows={shown.map((each) => rowOf(each, mayChange))}
        isTerse
      />
    );
  };
  return (
    <>
      <ScreenHead title="History" note={`times are ${zoneText()}`} />
      <div ref={details} class="revealed" tabindex={-1}>
        {mayChange && /^0x[0-9a-f]+$/.test(selected) && <Details txn={selected} />}
      </div>
      <Card title="Changes" actions={actions} isFlush>
        <Awaited loaded={loaded}>{table}</Awaited>
      </Card>
    </>
  );
}

/** A viewer may not read the differences, and so gets no link to them. */
function rowOf(
  { txn_id: id, time, author, reason, problem }: HistoryEntry,
  isLinked: boolean,
): TableRow {
  const txn = txnText(id);
  const text = reason || "(no reason given)";
  return {
    key: txn,
    cells: [
      <div key="text">
        {isLinked ? <a href={hrefOf("history", txn)}>{text}</a> : text}
        {problem !== null && (
          <p>
            <State tone="warn" text={`Refused: ${problem}`} />
          </p>
        )}
      </div>,
      author,
      <DateTime key="time" ms={1000 * time} />,
      txn,
    ],
  };
}

function Details({ txn }: { readonly txn: string }) {
  const loaded = useAnswer<Transaction>(get(`/v1/history/${txn}`));
  const actions = (
    <>
      {loaded.answer?.problem === null && (
        <TaskButton label="Undo" task={undoTask(loaded.answer.txn_id)} />
      )}
      <a class="button" href={hrefOf("history")}>Close</a>
    </>
  );
  return (
    <Card title={`Change ${txn}`} actions={actions}>
      <Awaited loaded={loaded}>
        {({ reason, author, time, problem, files, omitted }) => (
          <>
            <Facts
              facts={{ What: reason, By: author, Time: dateText(1000 * time), Refused: problem }}
            />
            <Diffs files={files} />
            {omitted > 0 && <p class="muted">And {counted(omitted, "more file")}.</p>}
          </>
        )}
      </Awaited>
    </Card>
  );
}
