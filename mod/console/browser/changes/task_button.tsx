/** The button that begins a task. @module */
import { isCutOff, useConsole } from "../shell/context.ts";
import type { Task } from "./task.ts";

interface TaskButtonProps {
  /** Null while something that the task needs is being loaded. */
  readonly task: Task | null;
  readonly label: string;
  readonly isPrimary?: boolean;
}

/** A viewer gets no button. Nobody can use it while the page may be out of date. */
export function TaskButton({ task, label, isPrimary = false }: TaskButtonProps) {
  const { mayChange, isLive, status, begin } = useConsole();
  if (!mayChange) return null;
  // Unlike `disabled`, this lets the button keep the focus through a short interruption.
  const isOff = task === null || !isLive || isCutOff(status);
  return (
    <button
      type="button"
      class={isPrimary ? "button primary" : "button"}
      aria-disabled={isOff}
      aria-haspopup="dialog"
      onClick={() => isOff || begin(task)}
    >
      {label}
    </button>
  );
}
