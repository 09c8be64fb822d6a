/** Shows what the API answers to a change or to its dry run. @module */
import type { ChangeAnswer, Finding, Operation } from "../api/documents.ts";
import { Facts, Table } from "../ui/card.tsx";
import { Copyable } from "../ui/copyable.tsx";
import { Diffs } from "../ui/diff.tsx";
import { durationText } from "../ui/format.ts";
import { Icon, State } from "../ui/icon.tsx";
import { Notice } from "../ui/notice.tsx";
import { Instruction } from "../ui/text.tsx";

const TONES = { ok: "good", warn: "warn", fail: "bad" } as const;
const UNCHANGED = "Everything is as requested already";

export function AnswerView(props: { readonly answer: ChangeAnswer; readonly isDryRun: boolean }) {
  const { answer, isDryRun } = props;
  switch (answer.schema) {
    case "pentad.operation/1":
      return <OperationView operation={answer} isDryRun={isDryRun} />;
    case "pentad.preview/1":
    case "pentad.undo/1":
      return answer.files.length === 0 ? <p>{UNCHANGED}.</p> : <Diffs files={answer.files} />;
    case "pentad.ticket/1":
      return (
        <>
          <h3>Ticket, valid for {answer.minutes} minutes</h3>
          <Copyable text={answer.ticket} what="ticket" />
          <h3>On the new host, run this and paste the ticket</h3>
          <Copyable text="pentad join --ticket -" what="command" />
        </>
      );
    case "pentad.witness-place/1":
      return (
        <>
          <Facts facts={{ Before: answer.before ?? "no witness", After: answer.after }} />
          {answer.warnings.map((why) => <Notice key={why} tone="warn" title={why} />)}
        </>
      );
    default:
      return (
        <>
          {isDryRun && <State tone="good" text="The cluster would accept this" />}
          {answer.warnings?.map(({ why }) => (
            <Notice
              key={why}
              tone="warn"
              title={why}
            />
          ))}
        </>
      );
  }
}

function OperationView(props: { readonly operation: Operation; readonly isDryRun: boolean }) {
  const { kind, notes, result, status, changed } = props.operation;
  const { plan, moves = [], stays, host, outcome, findings, untested } = result ?? {};
  const lines = (props.isDryRun && plan || notes).map((line) => line.replace(/^step: /, ""));
  const lessons = outcome?.lessons.map((each) => ({ ...each, level: "warn" as const }));
  return (
    <>
      {status === "planned" && findings === undefined && (
        <State tone="good" text={changed ? "The cluster would accept this" : UNCHANGED} />
      )}
      {lines.length > 0 && (
        <ul class="steps">{lines.map((line, at) => <li key={at}>{line}</li>)}</ul>
      )}
      {props.isDryRun && kind === "drill kill" && host && (
        <p>This ends everything on the host, not only pentad's services.</p>
      )}
      {props.isDryRun && stays && <Notice tone="warn" title={`Nothing will move: ${stays}`} />}
      {props.isDryRun && moves.length > 0 && (
        <Table
          head={["Resource", "Moves to", "Down for about"]}
          rows={moves.map(({ id, to, startedMs }) => ({
            key: id,
            cells: [id, to, durationText(Math.ceil(startedMs / 1000))],
          }))}
        />
      )}

      <Findings findings={findings ?? lessons ?? []} />
      {untested && (
        <p class="muted">
          <Instruction text={untested} />
        </p>
      )}
    </>
  );
}

function Findings({ findings }: { readonly findings: readonly Finding[] }) {
  if (findings.length === 0) return null;
  return (
    <ul class="findings">
      {findings.map(({ level, what, fix }, at) => (
        <li key={at}>
          <Icon tone={TONES[level]} />
          <div>
            <span class="unseen">{level}:</span> {what}
            {fix !== "" && (
              <p class="muted">
                <Instruction text={fix} />
              </p>
            )}
          </div>
        </li>
      ))}
    </ul>
  );
}
