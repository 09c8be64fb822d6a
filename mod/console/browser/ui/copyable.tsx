/** A command or a ticket, with a button that copies it. @module */
import { useRef, useState } from "preact/hooks";
import { Words } from "./text.tsx";

const CONFIRM_MS = 2000;

export function Copyable({ text, what }: { readonly text: string; readonly what: string }) {
  const [label, setLabel] = useState("Copy");
  const code = useRef<HTMLElement>(null);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setLabel("Copied");
    } catch {
      // A page without TLS has no clipboard.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
      setLabel("Selected");
    }
    setTimeout(() => setLabel("Copy"), CONFIRM_MS);
  };
  return (
    <div class="copyable">
      <code ref={code}>
        <Words text={text} />
      </code>
      <button type="button" class="button compact" onClick={copy}>
        {label}
        <span class="unseen">{` the ${what}`}</span>
      </button>
    </div>
  );
}
