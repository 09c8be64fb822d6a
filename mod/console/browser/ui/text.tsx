/** Pieces of text that look the same on every screen. @module */
import { capitalized, dateText } from "./format.ts";

/** A command within a sentence: it ends before a punctuation mark, or a word such as "there". */
const COMMAND =
  /(?<=\b(?:[Rr]un|[Ss]ee|with) )(pentad .+?)(?=$|[,;)]|: | \(| (?:there|on|to|and|again|before|for|with|if|or)\b)/;

/** Sets the commands in a text apart. A first word that may be a name keeps its spelling. */
export function Instruction({ text }: { readonly text: string }) {
  const parts = (/^(?!pentad)[a-z]+[ ,]/.test(text) ? capitalized(text) : text).split(COMMAND);
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 1
          ? (
            <code key={at}>
              <Words text={part} />
            </code>
          )
          : part
      )}
    </>
  );
}

/** Breaks lines between words, and not after the dashes of an option. */
export function Words({ text }: { readonly text: string }) {
  return (
    <>
      {text.split(/( +)/).map((part, at) =>
        at % 2 === 0 ? <span key={at} class="word">{part}</span> : part
      )}
    </>
  );
}

export function DateTime({ ms }: { readonly ms: number }) {
  return <time datetime={new Date(ms).toISOString()}>{dateText(ms)}</time>;
}
