/** Asks dpkg about this host's packages, and again only after they have changed. @module */
import { statPath } from "../fs/off_thread.ts";
import { resultOf } from "../system/command.ts";

export const DPKG_STATUS = "/var/lib/dpkg/status";
const BOUNDS = { limitMs: 60_000, bytesMax: 16 * 1024 ** 2, env: { LC_ALL: "C" } } as const;
/** dpkg-query exits with this if it does not know one of the paths or packages. */
const NOT_FOUND = 1;
const PATHS_PER_CALL = 500;
const REMEMBERED_MAX = 20_000;
const FIELDS = [
  "db:Status-Status",
  "Package",
  "Version",
  "source:Package",
  "Depends",
  "binary:Package",
  "Conffiles",
];
const FORMAT = `--showformat=${FIELDS.map((name) => `\${${name}}`).join("\\t")}\\r`;

export interface Package {
  readonly name: string;
  readonly version: string;
  readonly source: string;
  /** Its name for dpkg, once for each architecture in which it is installed. */
  readonly instances: readonly string[];
  readonly depends: readonly string[];
  /** The MD5 sum that each configuration file has in the package. */
  readonly conffiles: ReadonlyMap<string, string>;
}

export class Packages {
  #changedAt = 0;
  readonly #answers = new Map<string, string>();
  readonly #owners = new Map<string, readonly string[]>();
  #installed: ReadonlyMap<string, Package> | null = null;

  /** Returns the package that a file belongs to; null if there is none. */
  async findOwner(path: string): Promise<string | null> {
    return (await this.findOwners([path]))(path)[0] ?? null;
  }

  /** Returns a function that names the packages of each of these paths. */
  async findOwners(paths: readonly string[]): Promise<(path: string) => readonly string[]> {
    if (!await this.#refresh()) return () => [];
    // dpkg would take these for patterns.
    const unknown = [...new Set(paths.flatMap(spell))]
      .filter((path) => !this.#owners.has(path) && !/[*?[\\\p{Cc}]/u.test(path));
    for (let at = 0; at < unknown.length; at += PATHS_PER_CALL) {
      const some = unknown.slice(at, at + PATHS_PER_CALL);
      const text = await queryDpkg("--search", "--", ...some);
      for (const path of some) this.#owners.set(path, []);
      for (const [, names = "", path = ""] of text.matchAll(/^(\S+(?:, \S+)*): (\/.*)$/gm)) {
        this.#owners.set(path, names.split(", ").map((name) => name.replace(/:.*/, "")));
      }
    }
    const found = new Map(paths.map((path) => [
      path,
      [...new Set(spell(path).flatMap((each) => this.#owners.get(each) ?? []))],
    ]));
    return (path) => found.get(path) ?? [];
  }

  /** Returns null on a host without dpkg. */
  async listInstalled(): Promise<ReadonlyMap<string, Package> | null> {
    if (!await this.#refresh()) return null;
    return this.#installed ??= indexPackages(parsePackages(await queryDpkg("--show", FORMAT)));
  }

  async listFiles(names: readonly string[]): Promise<readonly string[]> {
    if (names.length === 0) return [];
    // dpkg refuses the bare name of a package that is installed for several architectures.
    const installed = await this.listInstalled();
    const instances = names.flatMap((name) => installed?.get(name)?.instances ?? []);
    const text = instances.length === 0 ? "" : await this.#query("--listfiles", "--", ...instances);
    return text.split("\n").filter((line) => line.startsWith("/"));
  }

  async #query(...words: readonly string[]): Promise<string> {
    if (!await this.#refresh()) return "";
    const key = words.join(" ");
    const answer = this.#answers.get(key) ?? await queryDpkg(...words);
    this.#answers.set(key, answer);
    return answer;
  }

  /** Forgets what may be outdated. Returns false on a host without dpkg. */
  async #refresh(): Promise<boolean> {
    const changedAt = (await statPath(DPKG_STATUS))?.mtime?.getTime();
    if (changedAt === undefined) return false;
    if (changedAt !== this.#changedAt || this.#owners.size > REMEMBERED_MAX) {
      this.#answers.clear();
      this.#owners.clear();
      this.#installed = null;
    }
    this.#changedAt = changedAt;
    return true;
  }
}

/** Throws if dpkg cannot tell, because an empty answer would mean that a service has no packages. */
async function queryDpkg(...words: readonly string[]): Promise<string> {
  const { code, out, err } = await resultOf(["dpkg-query", ...words], BOUNDS);
  if (code === 0 || code === NOT_FOUND) return out;
  throw new Error(`dpkg-query ${words[0]} has exited with ${code}: ${err.trim()}`);
}

function indexPackages(all: readonly Package[]): ReadonlyMap<string, Package> {
  const index = new Map<string, Package>();
  for (const each of all) {
    const others = index.get(each.name)?.instances ?? [];
    index.set(each.name, { ...each, instances: [...others, ...each.instances] });
  }
  return index;
}

/** Debian may list a file of /usr/lib as one of /lib, or the reverse. */
function spell(path: string): readonly string[] {
  const short = /^(?:\/usr)?(\/(?:s?bin|lib(?:64)?)\/.*)/.exec(path)?.[1];
  return short === undefined ? [path] : [short, `/usr${short}`];
}

function parsePackages(text: string): Package[] {
  return text.split("\r").flatMap((entry) => {
    const [state, name = "", version = "", source = "", depends = "", instance = "", files = ""] =
      entry.split(
        "\t",
      );
    if (version === "" || state === "config-files") return [];
    const sums = files.matchAll(/^ (\/.*) ([0-9a-f]{32})/gm);
    return [{
      name,
      version,
      source,
      instances: [instance],
      depends: depends.split(/[,|]/).flatMap((each) => /[^\s:(]+/.exec(each)?.[0] ?? []),
      conffiles: new Map(sums.map(([, path = "", sum = ""]) => [path, sum])),
    }];
  });
}
