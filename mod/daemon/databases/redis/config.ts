/** Reads the configuration files of Redis as its server does. @module */
import { encodeText, toHex } from "../../../base/codec/bytes.ts";
import { sha256 } from "../../../base/codec/seal.ts";
import { listFolder } from "../../../host/linux/fs/off_thread.ts";

/** The largest file that is read. */
export const CONFIG_BYTES_MAX = 4 * 1024 ** 2;
const FILES_MAX = 100;
const WORD = /(?=[^ \t\r])([^ \t\r"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|["'].*)?/g;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };
/** Of any other directive, only the last line counts. */
const CUMULATIVE = ["save", "client-output-buffer-limit", "loadmodule", "rename-command"];

export interface Directive {
  readonly name: string;
  readonly words: readonly string[];
}

/** Values by the name of a setting. The rules of an account are under `user NAME`. */
export type Settings = ReadonlyMap<string, string>;

export interface RedisConfig {
  /** The main file, those that it includes, and the ACL file. */
  readonly files: readonly string[];
  readonly aclFile: string | null;
  readonly directives: readonly Directive[];
  readonly settings: Settings;
}

/** Reads the main file, and those that it names. */
export async function readConfig(
  main: string,
  readText: (path: string) => Promise<string>,
): Promise<RedisConfig> {
  const files: string[] = [];
  const directives: Directive[] = [];
  const findLast = (wanted: string) => directives.findLast(({ name }) => name === wanted)?.words[0];
  const resolve = (path: string) =>
    path.startsWith("/") ? path : `${findLast("dir") ?? ""}/${path}`;
  const read = async (path: string, parse = parseDirectives) => {
    if (files.length === FILES_MAX) return;
    files.push(path);
    for (const directive of parse(await readText(path))) {
      if (directive.name !== "include") directives.push(directive);
      else for (const each of await expandGlob(resolve(directive.words[0] ?? ""))) await read(each);
    }
  };
  await read(main);
  const named = findLast("aclfile");
  const aclFile = named ? resolve(named) : null;
  if (aclFile !== null) await read(aclFile, parseAccounts);
  // CONFIG REWRITE deletes this one directive if it has its default value, which is no edit.
  const settings = new Map([["bind", "* -::*"], ...collectSettings(directives)]);
  return { files, aclFile, directives, settings };
}

export function parseDirectives(text: string): Directive[] {
  return (text.match(/^[ \t]*[^#\s].*/gm) ?? []).map((line) => {
    const [name = "", ...words] = [...line.matchAll(WORD)].map(([, bare, double, single]) =>
      `${bare}${unescape(double ?? "")}${single?.replaceAll("\\'", "'") ?? ""}`
    );
    return { name: normalizeName(name), words };
  });
}

/** Parses an ACL file, or the reply to ACL LIST. Neither knows quotes. */
export function parseAccounts(text: string): Directive[] {
  return [...text.matchAll(/^[ \t]*user +(.*\S)/gm)]
    .map(([, rest = ""]) => ({ name: "user", words: rest.split(/ +/) }));
}

/** CONFIG REWRITE escapes each byte of a character that is not ASCII. */
function unescape(text: string): string {
  return text.replace(/((?:\\x[\da-fA-F]{2})+)|\\(.)/g, (_, hex?: string, letter = "") => {
    if (hex === undefined) return ESCAPES[letter] ?? letter;
    const bytes = Uint8Array.from(hex.split("\\x").slice(1), (pair) => parseInt(pair, 16));
    return new TextDecoder().decode(bytes);
  });
}

/** Returns the same name for a setting and its aliases. */
export function normalizeName(name: string): string {
  return name.toLowerCase().replace("slave", "replica").replace("ziplist", "listpack")
    .replace("lua-time-limit", "busy-reply-threshold").replace(/^primary(auth|user)/, "master$1");
}

/** Spells the values as the running server reports them, as far as that is easy. */
export function collectSettings(directives: readonly Directive[]): Map<string, string> {
  const settings = new Map<string, string>();
  for (const { name, words } of directives) {
    if (name === "user") {
      settings.set(`user ${words[0]}`, normalizeRules(words.slice(1)));
      continue;
    }
    const value = (/pass|auth/.test(name) ? words : words.map(expandUnit)).join(" ");
    const before = CUMULATIVE.includes(name) && value !== "" && settings.get(name);
    settings.set(name, before ? `${before} ${value}` : value);
  }
  const password = settings.get("requirepass");
  if (password && !settings.has("user default") && !settings.get("aclfile")) {
    settings.set("user default", `on ${hashPassword(password)} ~* &* +@all`);
  }
  return settings;
}

/** Returns the rule that lets an account log in with this password. */
export function hashPassword(password: string): string {
  return `#${toHex(sha256(encodeText(password)))}`;
}

/** The rule `reset` adds `sanitize-payload`, which means what its absence does. */
function normalizeRules(rules: readonly string[]): string {
  return rules.filter((rule) => rule !== "sanitize-payload")
    .map((rule) => rule.startsWith(">") ? hashPassword(rule.slice(1)) : rule).join(" ");
}

function expandUnit(word: string): string {
  const [, count, unit] = /^(\d{1,6})([kmg])b$/.exec(word.toLowerCase()) ?? [];
  return unit === undefined ? word : String(Number(count) * 1024 ** ("kmg".indexOf(unit) + 1));
}

async function expandGlob(path: string): Promise<readonly string[]> {
  const [, folder, name = ""] = /^(.*)\/([^/]*[*?[][^/]*)$/.exec(path) ?? [];
  if (folder === undefined) return [path];
  const source = name.replace(/\[!?[\w-]+\]|\W/g, (part) => {
    if (part.length > 1) return part.replace("!", "^");
    return part === "*" ? ".*" : part === "?" ? "." : `\\${part}`;
  });
  const pattern = new RegExp(`^(?!\\.)${source}$`);
  return (await listFolder(folder)).filter((each) => pattern.test(each))
    .map((each) => `${folder}/${each}`);
}

/** Returns the new names of commands; that of a disabled one is empty. */
export function findRenames({ directives }: RedisConfig): Map<string, string> {
  return new Map(
    directives.filter(({ name }) => name === "rename-command")
      .map(({ words: [from = "", to = ""] }) => [from.toLowerCase(), to]),
  );
}
