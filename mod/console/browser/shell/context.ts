/** What every screen knows. @module */
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { StatusDocument } from "../../../node/view.ts";
import type { Task } from "../changes/task.ts";

export interface Console {
  readonly status: StatusDocument;
  /** False if `status` is only the last one that arrived. */
  readonly isLive: boolean;
  /** False for a viewer. */
  readonly mayChange: boolean;
  /** Opens the dialog of a task. */
  begin(task: Task): void;
}

export const ConsoleContext = createContext<Console | null>(null);

export function useConsole(): Console {
  const known = useContext(ConsoleContext);
  if (known === null) throw new Error("A screen is rendered outside the console");
  return known;
}

/** True if the node that serves the page is a member, but without a majority. */
export function isCutOff({ cluster, quorate }: StatusDocument): boolean {
  return cluster !== null && !quorate;
}
