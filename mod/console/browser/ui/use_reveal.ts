/** Brings the details of a selection into view. @module */
import { useLayoutEffect, useRef } from "preact/hooks";

/** The element also gets the focus, so that the keyboard goes on from there. */
export function useReveal(selection: string) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (selection === "") return;
    element.current?.focus({ preventScroll: true });
    element.current?.scrollIntoView({ block: "nearest" });
  }, [selection]);
  return element;
}
