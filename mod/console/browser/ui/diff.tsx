/** Unified diffs of files. @module */
import type { FileDiff } from "../api/documents.ts";

const LINES_MAX = 400;
const CLASSES: Readonly<Record<string, string>> = { "+": "added", "-": "removed", "@": "hunk" };

export function Diffs({ files }: { readonly files: readonly FileDiff[] }) {
  return <>{files.map((file) => <Diff key={file.path} file={file} />)}</>;
}

function Diff({ file: { path, diff } }: { readonly file: FileDiff }) {
  const all = diff?.trimEnd().split("\n") ?? ["(the content is not shown)"];
  const lines = all.slice(Math.max(0, all.findIndex((line) => line.startsWith("@@"))));
  const more = lines.length - LINES_MAX;
  return (
    <figure class="diff">
      <figcaption>{path}</figcaption>
      <pre>
        {lines.slice(0, LINES_MAX).map((line, at) => (
          <span key={at} class={CLASSES[line.charAt(0)]}>{`${line}\n`}</span>
        ))}
        {more > 0 && <span class="hunk">{more} more lines</span>}
      </pre>
    </figure>
  );
}
