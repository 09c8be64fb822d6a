/** Builds all packages for one executable. @module */
import type { NpmPackage } from "../npm_packages.ts";
import { filesBelow } from "../bundle.ts";
import type { Notice, PackageParts } from "./content.ts";
import { deb, debName } from "./deb.ts";
import { npm, npmName } from "./npm.ts";
import { rpm, rpmName } from "./rpm.ts";

/** The files' timestamp if it is unknown when the sources were last changed: 1 January 2026. */
const SECONDS = 1_767_225_600;

/** Returns the packages, keyed by file name. */
export function packagesOf(parts: PackageParts): ReadonlyMap<string, Uint8Array> {
  return new Map([
    [debName(parts), deb(parts)],
    [rpmName(parts), rpm(parts)],
    [npmName(parts), npm(parts)],
  ]);
}

/**
 * When the sources were last changed, in seconds since 1970. SOURCE_DATE_EPOCH sets it
 * (reproducible-builds.org).
 */
export async function sourceSeconds(root: string): Promise<number> {
  const set = Number(Deno.env.get("SOURCE_DATE_EPOCH") || NaN);
  if (Number.isSafeInteger(set) && set > 0) return set;
  const git = new Deno.Command("git", {
    args: ["-C", root, "log", "-1", "--format=%ct"],
    ...{ stdin: "null", stderr: "null" } as const,
  });
  const seconds = await git.output().then(
    ({ stdout }) => Number(new TextDecoder().decode(stdout).trim()),
    () => 0,
  );
  return seconds > 0 ? seconds : SECONDS;
}

/** The licences of deno and of the packages from npm. */
export function noticesIn(packages: readonly NpmPackage[]): readonly Notice[] {
  const each = packages.map(({ name, license: licence, folder }): Notice => {
    const files = filesBelow(folder).filter((path) => /^(LICEN[CS]E|COPYING|NOTICE)\b/i.test(path));
    return {
      ...{ name, licence },
      text: files.map((path) => Deno.readTextFileSync(`${folder}/${path}`)).join("\n"),
    };
  });
  return [DENO, ...each];
}

/** The notice that the licence of deno (MIT) requires in every copy. */
const DENO: Notice = {
  name: "deno",
  licence: "MIT",
  text: `MIT License

Copyright 2018-2026 the Deno authors

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and
associated documentation files (the "Software"), to deal in the Software without restriction, including
without limitation the rights to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is furnished to do so, subject to the
following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial
portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT
LIMITED TO THE WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO
EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER
IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION WITH THE SOFTWARE OR
THE USE OR OTHER DEALINGS IN THE SOFTWARE.`,
};
