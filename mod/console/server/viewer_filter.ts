/**
 * Removes what programs have printed from a viewer's responses. The status and the events quote the
 * last line of a service or an agent that has failed. Passwords in it are masked already, as far as
 * they can be recognized; a viewer does not get the line at all. Pure.
 *
 * @module
 */

export const HIDDEN = "(hidden from viewers)";

/** Fields that may consist of a quotation alone. */
const QUOTING: ReadonlySet<string> = new Set(["detail", "why", "said"]);
/** Fields that hold only pentad's own advice. */
const ADVISING: ReadonlySet<string> = new Set([
  "fix",
  "remedy",
  "prevention",
  "meaning",
  "means",
  "causes",
]);
/** In a sentence, a quotation follows the first colon after one of these words. */
const FAILURE = new RegExp(
  "\\b(fail|exit|killed|error|stopped|would not|does not (start|receive)|not responding|" +
    "cannot (run|tell|control|be (run|prepared))|could not be|has not confirmed)",
  "i",
);

/** Filters a JSON document. */
export function filterJson(text: string): string {
  const document: unknown = JSON.parse(text);
  return JSON.stringify(filtered(document, true));
}

/** Filters one line of an event stream or of a capture. */
export function filterLine(line: string): string {
  if (line.startsWith("data: ")) return `data: ${filterJson(line.slice("data: ".length))}`;
  return withoutQuotation(line.replace(/\bwhy=.*/s, `why=${HIDDEN}`));
}

/** A document's own `why`, as in `ok-to-stop`, is pentad's answer to the question. */
function filtered(value: unknown, isDocument = false): unknown {
  if (typeof value === "string") return withoutQuotation(value);
  if (Array.isArray(value)) return value.map((item) => filtered(item));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      if (ADVISING.has(key)) return [key, item];
      const isQuoting = !isDocument && QUOTING.has(key) && typeof item === "string" && item !== "";
      return [key, isQuoting ? HIDDEN : filtered(item)];
    }),
  );
}

function withoutQuotation(text: string): string {
  const failure = text.includes(": ") ? text.search(FAILURE) : -1;
  const colon = failure < 0 ? -1 : text.indexOf(": ", failure);
  return colon < 0 ? text : `${text.slice(0, colon)}: ${HIDDEN}`;
}
