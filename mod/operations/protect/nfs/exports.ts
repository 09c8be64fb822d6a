/** Reads the table of NFS exports, and writes it so that file handles fit on both hosts. Pure. @module */
import { encodeText, toHex } from "../../../base/codec/bytes.ts";
import { sha256 } from "../../../base/codec/seal.ts";
import { cannotProtect } from "../recipe.ts";

export interface NfsExport {
  readonly path: string;
  /** The path as exports(5) spells it. */
  readonly written: string;
  readonly client: string;
  readonly options: readonly string[];
}

/** Parses the lines of `exportfs -s`, which spells a byte such as a space as `\040`. */
export function parseExports(lines: readonly string[]): readonly NfsExport[] {
  return lines.map((line) => {
    const [, written, client = "", options = ""] = /^(\/\S*)\s+(\S*)\((\S*)\)$/.exec(line) ?? [];
    if (written === undefined) throw cannotProtect(`exportfs prints an unknown line: ${line}`);
    const path = written.replace(/(?:\\[0-3][0-7]{2})+/g, (run) => {
      const bytes = run.split("\\").slice(1).map((octal) => parseInt(octal, 8));
      return new TextDecoder().decode(Uint8Array.from(bytes));
    });
    return { path, written, client, options: options.split(",") };
  });
}

/** Gives each path an `fsid` unless it has one, so that no handle depends on a host's devices. */
export function printExports(exports: readonly NfsExport[], name: string): string {
  const fsidOf = (path: string) =>
    exports.filter((each) => each.path === path).flatMap(({ options }) => options)
      .find((option) => option.startsWith("fsid=")) ??
      `fsid=${toHex(sha256(encodeText(`${name} ${path}`))).slice(0, 32)}`;
  return exports.map(({ path, written, client, options }) => {
    const others = options.filter((option) => !option.startsWith("fsid="));
    return `${written} ${client}(${[fsidOf(path), ...others].join()})\n`;
  }).join("");
}
