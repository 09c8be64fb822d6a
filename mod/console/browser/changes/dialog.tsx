/** Leads through every task in the same way: form, dry run and command, progress. @module */
import { useErrorBoundary, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { problemOf } from "../api/request.ts";
import { ProblemNotice } from "../ui/notice.tsx";
import type { Texts } from "./fields.ts";
import { FormStep } from "./form_step.tsx";
import { ProgressStep } from "./progress_step.tsx";
import { ReviewStep } from "./review_step.tsx";
import type { Change, Task } from "./task.ts";

export function TaskDialog({ task, close }: { readonly task: Task; close(): void }) {
  const [texts, setTexts] = useState<Texts>(task.form?.initial ?? {});
  const [change, setChange] = useState(() => task.form === undefined ? task.change([]) : null);
  const [agreed, setAgreed] = useState<Change | null>(null);
  const [error] = useErrorBoundary();
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useRef<HTMLHeadingElement>(null);
  const id = useId();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // The steps after the form begin at their top, so a second Enter confirms nothing unread.
  useLayoutEffect(() => {
    if (change !== null) title.current?.focus();
  }, [change, agreed]);
  // The element's own method returns the focus to the button that opened it.
  const leave = () => dialog.current?.close();
  const step = () => {
    if (error !== undefined) return <ProblemNotice problem={problemOf(error)} />;
    if (agreed !== null) return <ProgressStep change={agreed} leave={leave} />;
    if (change === null) {
      return (
        <FormStep task={task} texts={texts} setTexts={setTexts} next={setChange} leave={leave} />
      );
    }
    const back = task.form === undefined ? null : () => setChange(null);
    return <ReviewStep task={task} change={change} next={setAgreed} back={back} leave={leave} />;
  };
  return (
    <dialog ref={dialog} class="dialog" aria-labelledby={id} onClose={close}>
      <h2 ref={title} id={id} tabindex={-1}>{task.title}</h2>
      {step()}
    </dialog>
  );
}
