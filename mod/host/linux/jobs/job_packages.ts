/** Tells the jobs that packages ship from those of the administrator. @module */
import { runTool } from "./definition.ts";

const packages = new Map<string, string | null>();

/** Returns the Debian package that ships a file or a unit; null if none does. dpkg is asked once. */
export async function findJobPackage(name: string): Promise<string | null> {
  if (!packages.has(name)) {
    const pattern = name.startsWith("/") ? name : `*/systemd/system/${name.replace(/@.*\./, "@.")}`;
    const answer = await runTool("dpkg-query", "-S", pattern).catch(() => "");
    packages.set(name, /^([^\s:,]+)[:,]/m.exec(answer)?.[1] ?? null);
  }
  return packages.get(name) ?? null;
}
