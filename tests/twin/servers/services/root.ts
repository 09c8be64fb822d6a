/** The files of a machine with many services, and of its client. The hosts have none of these. @module */
import { dirname } from "node:path";
import { isThere } from "../../../../mod/host/linux/fs/files.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { provideDebianRoot } from "../../bed/debian_root.ts";
import { SERVER_PACKAGES } from "../root.ts";
import { DRAWN, DRAWN_CLIENTS } from "./drawn.ts";
import { SERVICES } from "./services.ts";

/** Returns the root, which is made once. Nobody may modify it. */
export function provideServicesRoot(): Promise<string> {
  const packages = Object.values(SERVICES).map((service) => service.packages).filter(Boolean);
  return provideDebianRoot([SERVER_PACKAGES, "wrk", ...packages].join(" "), "office-services");
}

/** Returns a root with the clients of the drawn services, whose own packages are only in apt's cache. */
export function provideDrawnRoot(): Promise<string> {
  const cached = Object.values(DRAWN).map(({ packages }) => packages).join(" ");
  return provideDebianRoot(`${SERVER_PACKAGES} ${DRAWN_CLIENTS}`, "office-drawn", cached);
}

/** Returns a directory beside that root with Node-RED, which Debian does not package. */
export async function provideNodeRed(): Promise<string> {
  const folder = `${dirname(await provideServicesRoot())}/node-red`;
  if (isThere(`${folder}/package-lock.json`)) return folder;
  await must(
    "npm",
    "install",
    "--ignore-scripts",
    "--no-audit",
    `--prefix=${folder}`,
    "node-red@4.0.9",
  );
  return folder;
}

if (import.meta.main) console.log(await provideNodeRed());
