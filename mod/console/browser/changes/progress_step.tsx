/** The last step of a task: makes the change, and follows it. @module */
import { useRef, useState } from "preact/hooks";
import { toHex } from "../../../base/codec/bytes.ts";
import { isOpen, type Performance } from "../api/perform.ts";
import { isTransient } from "../api/request.ts";
import { useConsole } from "../shell/context.ts";
import { Notice, ProblemNotice } from "../ui/notice.tsx";
import { AnswerView } from "./answer_view.tsx";
import { type Change, commandName, type Progress } from "./task.ts";
import { usePerformance } from "./use_performance.ts";

export function ProgressStep({ change, leave }: { readonly change: Change; leave(): void }) {
  // With the same key, the cluster applies a repeated request only once.
  const [key] = useState(() => toHex(crypto.getRandomValues(new Uint8Array(8))));
  const headers = { "Idempotency-Key": key, "Pentad-Command": commandName(change) };
  const performance = usePerformance(change.request, headers);
  const { answer, problem, retry } = performance;
  const { isDone, isFailing, text } = useProgress(change, performance);
  const [tone, title] = isDone
    ? ["good", "Done"] as const
    : isFailing
    ? ["warn", "Not running yet"] as const
    : ["busy", "In progress"] as const;
  const isUnknown = problem !== null && isTransient(problem);
  return (
    <div class="step">
      <div class="dialog-body stack" tabindex={0} role="group" aria-label="Progress">
        {problem !== null ? <ProblemNotice problem={problem} /> : (
          <Notice tone={tone} title={title}>
            {text !== "" && <p>{text}</p>}
            {isDone && change.afterwards && <p>{change.afterwards}</p>}
          </Notice>
        )}
        {isUnknown && (
          <p>
            The change may have been made. Sending it again does not make it twice.
          </p>
        )}
        {answer !== null && <AnswerView answer={answer} isDryRun={false} />}
      </div>
      <div class="dialog-foot">
        {isUnknown && (
          <button type="button" class="button primary" onClick={retry}>Send again</button>
        )}
        <button type="button" class={isDone ? "button primary" : "button"} onClick={leave}>
          Close
        </button>
        {!isDone && problem === null && <p class="muted small">It goes on if you close this.</p>}
      </div>
    </div>
  );
}

/** Once it is done it stays done, whatever happens to the cluster afterwards. */
function useProgress(change: Change, { answer, problem, isOver }: Performance): Progress {
  const { status, isLive } = useConsole();
  const done = useRef<Progress | null>(null);
  if (done.current !== null) return done.current;
  if (problem !== null) return { isDone: false, text: "" };
  if (isOver && change.progress === undefined) return { isDone: true, text: "" };
  if (!isLive) return { isDone: false, text: "The page is not live; reconnecting" };
  if (answer === null) return { isDone: false, text: "Waiting for the answer" };
  if (isOpen(answer)) return { isDone: false, text: answer.progress };
  const progress = change.progress?.(status) ?? { isDone: false, text: "" };
  if (progress.isDone) done.current = progress;
  return progress;
}
