/**
 * What an administrator can do, as data: a task has a form, and its answers make one change. The
 * dialog treats all of them alike.
 *
 * @module
 */
import type * as z from "zod";
import { shellWord } from "../../../base/text/shell_word.ts";
import type { SIMULATED_EVENT } from "../../../explain/simulation.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { ApiRequest } from "../api/request.ts";
import type { Entry, Field, OpenApi, Texts } from "./fields.ts";

export type SimulatedEvents = readonly z.input<typeof SIMULATED_EVENT>[];

export interface Task {
  readonly title: string;
  /** The label of the button that makes the change. */
  readonly verb: string;
  /** What the user should know first. */
  readonly intro?: string;
  /** True if a service stays down afterwards, or data is overwritten. */
  readonly isDangerous?: boolean;
  /** What the user must confirm, because pentad cannot check it. */
  readonly assurance?: string;
  readonly form?: Form;
  /** `entries` are the form's fields that are filled in. */
  change(entries: readonly Entry[]): Change;
}

export interface Form {
  readonly initial?: Texts;
  /** The fields may depend on what has been entered so far. */
  fields(api: OpenApi, texts: Texts): FormFields;
}

export interface FormFields {
  readonly main: readonly Field[];
  /** These are folded away at first. */
  readonly more?: readonly Field[];
}

export interface Change {
  /** The words after `pentad` of the command that sends the same request. */
  readonly command: readonly string[];
  /** What that command reads from standard input, because it is secret. */
  readonly input?: string;
  /** Null if the dry run is all that the task does. */
  readonly request: ApiRequest | null;
  /** Null if the API has none for this request. */
  readonly dryRun: ApiRequest | null;
  /** The same change in the terms of the simulator, which shows what would move. */
  readonly events?: SimulatedEvents;
  /** For a request that is answered at once, but takes effect later: how far it has got. */
  progress?(status: StatusDocument): Progress;
  /** What to say once it is done. */
  readonly afterwards?: string;
}

export interface Progress {
  readonly isDone: boolean;
  /** True while it is failing. pentad keeps trying, so that need not be the end. */
  readonly isFailing?: boolean;
  readonly text: string;
}

export function commandText({ command }: Change): string {
  return ["pentad", ...command].map(shellWord).join(" ");
}

/** The command as the history shows it to viewers too: options may contain secrets. */
export function commandName({ command }: Change): string {
  const end = command.findIndex((word) => word.startsWith("-"));
  return (end < 0 ? command : command.slice(0, end)).join(" ").replaceAll(/[^ -~]/g, "?");
}

/** A request whose route takes `dry_run`, and that dry run. */
export function withDryRun(request: ApiRequest): Pick<Change, "request" | "dryRun"> {
  return { request, dryRun: { ...request, body: { ...request.body, dry_run: true } } };
}

/** A request that edits the cluster's files, and its preview. */
export function withPreview(request: ApiRequest): Pick<Change, "request" | "dryRun"> {
  return { request, dryRun: post("/v1/preview", { ...request }) };
}

export function post(path: string, body: Readonly<Record<string, unknown>> = {}): ApiRequest {
  return { method: "POST", path, body };
}

export function textOf(entries: readonly Entry[], name: string): string {
  return entries.find(({ field }) => field.name === name)?.text ?? "";
}

export function without(entries: readonly Entry[], ...names: readonly string[]): Entry[] {
  return entries.filter(({ field }) => !names.includes(field.name));
}
