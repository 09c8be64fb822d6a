/** The files of the page. They are the same for every cluster, and need no login. @module */
import { encodeText } from "../base/codec/bytes.ts";
import { BUILT_PAGE } from "./built_page.ts";

const DOCUMENT = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>pentad</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/console.css">
<script type="module" src="/console.js"></script>
</head>
<body>
<noscript>The console needs JavaScript. On a node, pentad status shows the same facts.</noscript>
<div id="console"></div>
</body>
</html>
`;

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="7" fill="#1766c2"/>
<path d="M16 7l9 6.5-3.4 10.5H10.4L7 13.5z" fill="none" stroke="#fff" stroke-width="1.6"/>
<path d="M16 7h0m9 6.5h0M21.6 24h0m-11.2 0h0M7 13.5h0" stroke="#fff" stroke-width="5.5"
 stroke-linecap="round"/>
</svg>
`;

export interface Asset {
  readonly type: string;
  readonly bytes: Uint8Array;
}

/** Returns the files by their URL paths. From the sources, each call runs the bundler. */
export async function consoleAssets(): Promise<ReadonlyMap<string, Asset>> {
  const { script, style } = BUILT_PAGE ?? await (await import("./bundle.ts")).bundlePage();
  return new Map([
    ["/", assetOf("text/html", DOCUMENT)],
    ["/console.js", assetOf("text/javascript", script)],
    ["/console.css", assetOf("text/css", style)],
    ["/icon.svg", assetOf("image/svg+xml", ICON)],
  ]);
}

function assetOf(type: string, text: string): Asset {
  return { type: `${type}; charset=utf-8`, bytes: encodeText(text) };
}
