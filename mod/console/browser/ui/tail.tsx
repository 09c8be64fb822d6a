/** The newest lines of a stream, as in a terminal. @module */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { safeText } from "../../../base/text/safe_text.ts";
import { useClocked } from "../api/clock.ts";
import { useLines } from "../api/use_lines.ts";
import { useConsole } from "../shell/context.ts";
import { Card } from "./card.tsx";
import { ProblemNotice } from "./notice.tsx";

export interface TailLine {
  /** Where the line comes from. */
  readonly source: string;
  readonly text: string;
}

interface TailProps {
  readonly title: string;
  readonly path: string;
  parse(line: string): TailLine | null;
  readonly whenEmpty: string;
  readonly children?: ComponentChildren;
}

/** The box follows new lines unless the reader has scrolled further up than this. */
const FOLLOW_PX = 24;

export function Tail({ title, path, parse, whenEmpty, children }: TailProps) {
  const { isLive } = useConsole();
  const [isPaused, setPaused] = useState(false);
  const isHidden = useClocked(() => document.hidden);
  const { items, problem } = useLines(path, { isOn: isLive && !isPaused && !isHidden, parse });
  const box = useRef<HTMLDivElement>(null);
  const follows = useRef(true);
  useLayoutEffect(() => {
    if (follows.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [items]);
  const toggle = (
    <button type="button" class="button" onClick={() => setPaused(!isPaused)}>
      {isPaused ? "Resume" : "Pause"}
    </button>
  );
  const state = isPaused ? "paused" : isLive && problem === null ? "following" : "interrupted";
  return (
    <Card title={title} note={state} actions={toggle}>
      {children}
      {problem !== null && <ProblemNotice problem={problem} />}
      <div
        ref={box}
        class="tail"
        role="log"
        aria-live="off"
        aria-label={title}
        tabindex={0}
        onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
          follows.current = scrollHeight - scrollTop - clientHeight < FOLLOW_PX;
        }}
      >
        {items.length === 0 && <p class="muted">{whenEmpty}</p>}
        {items.map(([key, { source, text }]) => (
          <p key={key}>
            <span class="muted">{source}</span> {safeText(text.replaceAll("\t", "  "))}
          </p>
        ))}
      </div>
    </Card>
  );
}
