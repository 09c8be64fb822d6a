/** Asks apt what it could install, so that no remedy names a package that it does not have. @module */
import { runForLines } from "../units.ts";

/** Every mirror has this package. Without it, apt has no lists yet, or the host has no apt. */
const ALWAYS_OFFERED = "dpkg";

/** Returns a test for these names, which is true in case of doubt. */
export async function readOffers(names: readonly string[]): Promise<(wanted: string) => boolean> {
  if (names.length === 0) return () => true;
  const lines = await runForLines("apt-cache", "madison", "--", ALWAYS_OFFERED, ...names).catch(
    () => [],
  );
  const offers = new Set(lines.map((line) => line.split("|")[0]?.trim()));
  return (wanted) => offers.has(wanted) || !offers.has(ALWAYS_OFFERED);
}
