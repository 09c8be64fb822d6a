/** The shapes of the tones, so that no state is told by colour alone. @module */
import type { Shown, Tone } from "./states.ts";

const CIRCLE = "M8 .8a7.2 7.2 0 1 0 0 14.4A7.2 7.2 0 0 0 8 .8z";
/** A filled shape, and the mark on it. */
const SHAPES: Readonly<Record<Tone, readonly [string, string]>> = {
  good: [CIRCLE, "M4.8 8.3l2.2 2.2 4.2-4.7"],
  warn: [
    "M6.8 1.7q1.2-1.6 2.4 0l6.4 11.4q.7 1.7-1.2 1.9H1.6q-1.9-.2-1.2-1.9z",
    "M8 5.6v3.6M8 12h0",
  ],
  bad: ["M5 .8h6L15.2 5v6L11 15.2H5L.8 11V5z", "M5.5 5.5l5 5m0-5l-5 5"],
  busy: [CIRCLE, "M8 4.3V8l2.5 1.7"],
  idle: [CIRCLE, "M5 8h6"],
  note: [CIRCLE, "M8 7.6v3.8M8 4.7h0"],
};

export function Icon({ tone }: { readonly tone: Tone }) {
  const [shape, mark] = SHAPES[tone];
  return (
    <svg class={`icon ${tone}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={shape} />
      <path d={mark} class="mark" />
    </svg>
  );
}

/** A state as a shape and a word. */
export function State({ tone, text }: Shown) {
  return (
    <span class={`state ${tone}`}>
      <Icon tone={tone} />
      <span>{text}</span>
    </span>
  );
}
