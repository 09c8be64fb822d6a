/**
 * Decides whether a client accepts the media type of a response, based on the Accept header (RFC
 * 9110 section 12.5.1).
 *
 * @module
 */

/** Maximum number of media ranges that are examined; no real client sends more. */
const RANGES_MAX = 64;

/** True if the client accepts one of `types`; without a header, it accepts every type. */
export function accepts(header: string | null, types: readonly string[]): boolean {
  if (header === null || header.trim() === "") return true;
  const ranges = header.toLowerCase().split(",", RANGES_MAX).map((text) => {
    const [range = "", ...parameters] = text.split(";").map((part) => part.trim());
    return { range, refused: parameters.some((each) => /^q=0(\.0*)?$/.test(each)) };
  });
  return types.some((type) => {
    const wider = [type, `${type.slice(0, type.indexOf("/"))}/*`, "*/*"];
    // If several ranges match a type, the most specific one decides.
    const match = wider.flatMap((each) => ranges.filter(({ range }) => range === each)).at(0);
    return match !== undefined && !match.refused;
  });
}
