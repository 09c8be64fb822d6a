/** Messages: a notice, an error, and the wait for an answer. @module */
import type { ComponentChildren } from "preact";
import type { Problem } from "../api/request.ts";
import type { Loaded } from "../api/use_answer.ts";
import { Icon } from "./icon.tsx";
import type { Tone } from "./states.ts";
import { Instruction } from "./text.tsx";

interface NoticeProps {
  readonly tone: Tone;
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Notice({ tone, title, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Icon tone={tone} />
      <div>
        <p class="strong">{title}</p>
        {children}
      </div>
    </div>
  );
}

export function ProblemNotice({ problem }: { readonly problem: Problem }) {
  return (
    <Notice tone="bad" title={problem.title}>
      {problem.why.split("\n").map((line, at) => <p key={at}>{line}</p>)}
      <p class="muted small">
        <Instruction text={problem.remedy} />
      </p>
      {problem.code !== null && <p class="muted small">Code: {problem.code}</p>}
    </Notice>
  );
}

export function Loading({ text = "Loading…" }: { readonly text?: string }) {
  return <p class="loading" role="status">{text}</p>;
}

interface AwaitedProps<Answer> {
  readonly loaded: Loaded<Answer>;
  readonly text?: string;
  children(answer: Answer): ComponentChildren;
}

/** Renders an answer once it is there, and until then the wait or the error. */
export function Awaited<Answer>({ loaded, text = "Loading…", children }: AwaitedProps<Answer>) {
  if (loaded.problem !== null) return <ProblemNotice problem={loaded.problem} />;
  return loaded.answer === null ? <Loading text={text} /> : <>{children(loaded.answer)}</>;
}
