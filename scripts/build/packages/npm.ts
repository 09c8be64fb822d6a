/**
 * Builds an npm package, which installs the single executable as a command. It has no dependencies,
 * and the program does not need Node.js to run.
 *
 * @module
 */
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { tar } from "../../../mod/cli/bundle/tar.ts";
import { gzipped, NAME, noticesOf, type PackageParts, SUMMARY } from "./content.ts";

/** npm's names of the architectures. */
const PROCESSORS: Readonly<Record<string, string>> = { x86_64: "x64", aarch64: "arm64" };

/** The name of the package's file. */
export function npmName({ version, machine }: PackageParts): string {
  return `${NAME}-${version}-${PROCESSORS[machine]}.tgz`;
}

/** Returns the whole package. */
export function npm(parts: PackageParts): Uint8Array {
  const { version, machine, program, seconds } = parts;
  const manifest = {
    ...{ name: NAME, version, description: SUMMARY, license: "Apache-2.0" },
    ...{ bin: { [NAME]: NAME }, os: ["linux"], cpu: [PROCESSORS[machine]] },
  };
  const texts = [
    ["package.json", `${JSON.stringify(manifest, null, 2)}\n`],
    ["LICENSE", noticesOf(parts)],
  ] as const;
  const files = [
    ...texts.map(([path, text]) => ({ path, data: encodeText(text), mode: 0o644 })),
    { path: NAME, data: program, mode: 0o755 },
  ];
  // npm expects everything in a directory of this name.
  const inside = files.map((file) => ({ ...file, path: `package/${file.path}` }));
  return gzipped(tar(inside, seconds), 1);
}
