/** Bundles the sources in `browser/` into one script and one style sheet. @module */
import manifest from "../../deno.json" with { type: "json" };
import settings from "./browser/deno.json" with { type: "json" };

/** In the order in which they apply. They are only joined: the bundler cannot load CSS by URL. */
export const STYLE_SHEETS = [
  "ui/base.css",
  "shell/shell.css",
  "services/services.css",
  "cluster/cluster.css",
  "incidents/incidents.css",
  "charts/charts.css",
  "changes/changes.css",
];

export interface PageBundle {
  readonly script: string;
  readonly style: string;
}

/** Throws an Error with the reason if it fails. */
export async function bundlePage(): Promise<PageBundle> {
  const [script, ...sheets] = await Promise.all([bundleScript(), ...STYLE_SHEETS.map(readSource)]);
  return { script, style: sheets.join("") };
}

async function readSource(path: string): Promise<string> {
  const response = await fetch(new URL(`./browser/${path}`, import.meta.url));
  if (!response.ok) throw new Error(`Cannot load ${response.url}: HTTP status ${response.status}`);
  return await response.text();
}

async function bundleScript(): Promise<string> {
  const entry = new URL("./browser/main.tsx", import.meta.url);
  const folder = await Deno.makeTempDir({ prefix: "pentad-page-" });
  try {
    const flags = entry.protocol === "file:"
      ? ["--frozen", "--config", decodeURIComponent(new URL("./deno.json", entry).pathname)]
      : await flagsForUrl(entry, folder);
    const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["bundle", "--platform=browser", "--minify", ...flags, entry.href],
      env: { NO_COLOR: "1" },
      cwd: folder,
      stdin: "null",
    }).output();
    const decoder = new TextDecoder();
    if (!success) throw new Error(`deno bundle: ${decoder.decode(stderr).trim()}`);
    return decoder.decode(stdout);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** Deno reads no deno.json beside sources that it loads by URL, so it gets a local one. */
async function flagsForUrl(entry: URL, folder: string): Promise<string[]> {
  const path = `${folder}/deno.json`;
  await Deno.writeTextFile(path, JSON.stringify({ ...settings, imports: manifest.imports }));
  return ["--config", path, `--allow-import=${entry.host}`];
}
