/** The second step of a task: the dry run and the equivalent command. Nothing changes here. @module */
import { useState } from "preact/hooks";
import type { ChangeAnswer } from "../api/documents.ts";
import { Outlook } from "../cluster/outlook.tsx";
import { isCutOff, useConsole } from "../shell/context.ts";
import { Copyable } from "../ui/copyable.tsx";
import { Loading, ProblemNotice } from "../ui/notice.tsx";
import { Instruction } from "../ui/text.tsx";
import { AnswerView } from "./answer_view.tsx";
import { type Change, commandText, type Task } from "./task.ts";
import { usePerformance } from "./use_performance.ts";

interface ReviewStepProps {
  readonly task: Task;
  readonly change: Change;
  next(agreed: Change): void;
  readonly back: (() => void) | null;
  leave(): void;
}

export function ReviewStep({ task, change, next, back, leave }: ReviewStepProps) {
  const { isLive, status } = useConsole();
  const { answer, problem, isOver, retry } = usePerformance(change.dryRun);
  const [isAssured, setAssured] = useState(task.assurance === undefined);
  const hasPassed = change.dryRun === null || (isOver && problem === null);
  const isNeedless = answer?.schema === "pentad.preview/1" && answer.files.length === 0;
  const isReady = hasPassed && !isNeedless && isAssured && isLive && !isCutOff(status);
  return (
    <div class="step">
      <div class="dialog-body stack" tabindex={0} role="group" aria-label="Review">
        {task.intro && (task.form === undefined || change.dryRun === null) && (
          <p>
            <Instruction text={task.intro} />
          </p>
        )}
        <h3>Equivalent command</h3>
        <Copyable text={commandText(change)} what="command" />
        {change.input && <p class="muted small">It reads the ticket from standard input.</p>}
        {change.dryRun !== null && <h3>{change.request === null ? "Result" : "Dry run"}</h3>}
        {problem !== null && <ProblemNotice problem={problem} />}
        {change.dryRun !== null && !isOver && <Loading text="Checking…" />}
        {hasPassed && answer !== null && <AnswerView answer={answer} isDryRun />}
        {hasPassed && !isNeedless && change.events && <Outlook events={change.events} />}
      </div>
      <div class="dialog-foot">
        {task.assurance && hasPassed && (
          <label class="assurance">
            <input type="checkbox" onInput={(event) => setAssured(event.currentTarget.checked)} />
            {task.assurance}
          </label>
        )}
        {!isLive && <p class="assurance">The page is not live, so it cannot make changes.</p>}
        {change.request !== null && (
          <button
            type="button"
            class={task.isDangerous ? "button primary danger" : "button primary"}
            aria-disabled={!isReady}
            onClick={() => isReady && next(boundTo(answer, change))}
          >
            {task.verb}
          </button>
        )}
        {problem !== null && (
          <button type="button" class="button" onClick={retry}>Check again</button>
        )}
        {back !== null && <button type="button" class="button" onClick={back}>Back</button>}
        <button type="button" class="button" onClick={leave}>
          {change.request === null ? "Close" : "Cancel"}
        </button>
      </div>
    </div>
  );
}

/** If the dry run has made a plan, the daemon refuses to carry out any other. */
function boundTo(answer: ChangeAnswer | null, change: Change): Change {
  const id = answer?.schema === "pentad.operation/1" ? answer.result?.plan_id : undefined;
  if (id === undefined || change.request === null) return change;
  return {
    ...change,
    request: { ...change.request, body: { ...change.request.body, plan_id: id } },
  };
}
