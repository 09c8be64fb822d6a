/** The Debian packages that a twin installs. @module */
import manifest from "../../deno.json" with { type: "json" };
import type { Release } from "../../mod/base/build/build.ts";
import { deb } from "../../scripts/build/packages/deb.ts";
import { papers } from "../../scripts/build/papers.ts";
import { ownTarget } from "../../scripts/build/target.ts";
import { must } from "../../scripts/lab/shell.ts";
import { build } from "../daemon/built.ts";

const ROOT = new URL("../..", import.meta.url).pathname;

/** Packs this tree in `folder`, from the executable that all tests of a run share. */
export async function buildPackage(folder: string): Promise<string> {
  const content = deb({
    version: manifest.version,
    machine: ownTarget().machine,
    program: Deno.readFileSync(await build(`${folder}/pentad`)),
    papers: await papers(),
    licence: Deno.readTextFileSync(`${ROOT}/LICENSE`),
    notices: [],
    seconds: Math.floor(Date.now() / 1000),
  });
  Deno.writeFileSync(`${folder}/pentad.deb`, content);
  return `${folder}/pentad.deb`;
}

/** Returns the package of a release, built with its own scripts. It never changes, so the user's cache keeps it. */
export async function buildReleasedPackage(folder: string, release: Release): Promise<string> {
  const script =
    `kept=\${XDG_CACHE_HOME:-$HOME/.cache}/pentad-releases/$2-deno-${Deno.version.deno}.deb
    echo "$kept"; [ ! -e "$kept" ] || exit 0
    mkdir "$3"; git -C "$1" archive "$2" | tar -x -C "$3"; cd "$3"
    PENTAD_COMMIT="$2" "$4" run -A --no-check scripts/build.ts --unpacking --quick >&2
    install -Dm 644 dist/*.deb "$kept.$$"; mv "$kept.$$" "$kept"`;
  const words = [ROOT, release.build, `${folder}/${release.build}`, Deno.execPath()];
  return (await must("sh", "-ec", script, "sh", ...words)).trim();
}
