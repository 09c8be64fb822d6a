/** Reads a cluster file into JSON, within fixed limits, and finds the line of a value. @module */
import {
  Composer,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  type ParsedNode,
  Parser,
  type Scalar,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import { ProblemError } from "../../base/problem/problem.ts";
import type { JsonPath } from "../../base/text/pointer.ts";
import { maskSecrets } from "../../base/text/secrets.ts";

export const LIMITS = {
  fileBytes: 2 * 1024 * 1024,
  /** As JSON and with its aliases expanded, because that is what the API has to take. */
  jsonBytes: 1024 * 1024,
  depth: 16,
  /** All but one must be empty. */
  documents: 1000,
  aliases: 20_000,
  /** Words, signs, indentations and line ends; 1 MiB of definitions has about half as many. */
  tokens: 800_000,
} as const;

const TEXT_TAG = "tag:yaml.org,2002:str";
const BYTE_ORDER_MARKS = [
  { mark: [0xff, 0xfe], encoding: "utf-16le" },
  { mark: [0xfe, 0xff], encoding: "utf-16be" },
] as const;
/** What an editor or a browser does to a file, and the parser would report as something else. */
const ODDITIES: readonly (readonly [RegExp, string])[] = [
  // deno-lint-ignore no-control-regex -- the pattern matches control characters
  [/[\x00-\x08\x0b-\x1f\x7f]/, "the file contains control characters; save it as UTF-8"],
  [/\ufffd/, "the file is not UTF-8; save it as UTF-8"],
  [/^ *(?:[\w.:-]{1,100}:|-)?\u00a0/m, "the line has a no-break space; replace it by a plain one"],
  [/^```/m, "this line is Markdown, not YAML; remove it"],
];
/** Plainer words for the parser's most common complaints. */
const CAUSES: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: "the line is indented with a tab; YAML allows only spaces",
  BLOCK_AS_IMPLICIT_KEY: 'a value that contains ": " needs quotes, or the indentation is wrong',
  MULTILINE_IMPLICIT_KEY: 'a key needs ": " after it, or the indentation is wrong',
  // Its message may quote the text, which may be a secret.
  UNEXPECTED_TOKEN: "this is not valid YAML here; check the indentation, quotes and brackets",
};

export class YamlFile {
  readonly name: string;
  readonly value: unknown;
  readonly #text: string;
  readonly #root: ParsedNode | null;
  readonly #anchors = new Map<string, ParsedNode>();
  /** What each alias stands for; a later anchor with the same name does not change that. */
  readonly #targets = new Map<ParsedNode, ParsedNode>();
  /** The collections that are being read, to which an alias must not lead. */
  readonly #open = new Set<ParsedNode>();
  #bytes = 0;
  #aliases = 0;

  /** Throws `apply.invalid` with the line and the cause. */
  constructor(name: string, bytes: Uint8Array) {
    this.name = name;
    this.#text = decoded(bytes);
    for (const [pattern, why] of ODDITIES) {
      const offset = this.#text.search(pattern);
      if (offset >= 0) throw this.#refusal(offset, why);
    }
    this.#root = this.#parse().contents;
    this.value = this.#convert(this.#root, 0);
    if (this.value === null) throw this.#refusal(0, "the file is empty");
  }

  /** Says where the value at `path` is, or else the nearest thing around it. */
  placeOf(path: JsonPath): string {
    let node = this.#root;
    let offset: number | null = null;
    for (const key of path) {
      const around = node && (this.#targets.get(node) ?? node);
      const pair = isMap(around)
        ? around.items.find((each) => isScalar(each.key) && each.key.source === key)
        : undefined;
      node = isSeq(around) ? around.items[Number(key)] ?? null : pair?.value ?? null;
      offset = (pair?.key ?? node)?.range[0] ?? offset;
    }
    return offset === null ? this.name : this.#lineAt(offset);
  }

  #parse(): Document.Parsed {
    // The parser's own search for duplicate keys takes quadratic time.
    const composer = new Composer({ version: "1.2", uniqueKeys: false, merge: false });
    stopAtFirstError(composer, (error) => this.#invalid(error));
    let found: Document.Parsed | undefined;
    let count = 0;
    // Templates leave empty documents before, between and after their parts.
    for (const document of composer.compose(this.#tokens(), true, this.#text.length)) {
      const [[error], [offset]] = [document.errors, document.range];
      if (error !== undefined) throw this.#invalid(error);
      if (++count > LIMITS.documents) {
        throw this.#refusal(offset, "the file has too many --- lines");
      }
      // The composer begins a new list of errors for each document.
      stopAtFirstError(composer, (error) => this.#invalid(error));
      if (isBlank(document)) continue;
      if (found !== undefined) {
        throw this.#refusal(offset, "a second document begins here; join the two");
      }
      found = document;
    }
    if (found === undefined) throw this.#refusal(0, "the file is empty");
    return found;
  }

  /** Feeds the parser by hand, to stop before a hostile file has cost time or the stack. */
  *#tokens() {
    const parser = new Parser();
    let count = 0;
    for (const lexeme of new Lexer().lex(this.#text)) {
      for (const token of parser.next(lexeme)) {
        if (token.type === "error") {
          throw this.#refusal(token.offset, CAUSES.UNEXPECTED_TOKEN ?? "");
        }
        yield token;
      }
      // The stack also holds the document and the current value.
      if (parser.stack.length > LIMITS.depth + 2) throw this.#tooDeep(parser.offset);
      if (++count > LIMITS.tokens) {
        throw this.#refusal(parser.offset, "the file has too many lines and values");
      }
    }
    yield* parser.end();
  }

  #convert(written: ParsedNode | null, depth: number): unknown {
    if (written === null) return null;
    const [offset] = written.range;
    const node = this.#resolve(written);
    if (node.tag !== undefined && node.tag !== TEXT_TAG) {
      throw this.#refusal(
        offset,
        "tags are not supported; a value that begins with ! needs quotes",
      );
    }
    if (depth > LIMITS.depth) throw this.#tooDeep(offset);
    if (isScalar(node)) return this.#counted(scalarOf(node), offset);
    this.#counted("", offset);
    this.#open.add(node);
    const value = isSeq(node)
      ? node.items.map((item) => this.#convert(item, depth + 1))
      : this.#mapping(node as YAMLMap.Parsed, depth);
    this.#open.delete(node);
    return value;
  }

  #mapping({ items }: YAMLMap.Parsed, depth: number): Record<string, unknown> {
    const own = new Map<string, unknown>();
    const offsets = new Map<string, number>();
    const merged: unknown[] = [];
    for (const { key, value } of items) {
      const [offset] = key.range;
      if (!isScalar(key) || key.source === "" || key.source === "__proto__") {
        throw this.#refusal(
          offset,
          "a key must be a name; a value that begins with { needs quotes",
        );
      }
      const name = this.#counted(key.source, offset);
      const first = offsets.get(name);
      if (first !== undefined) {
        const why = `"${maskSecrets(name)}" appears twice; see also ${this.#lineAt(first)}`;
        throw this.#refusal(offset, why);
      }
      offsets.set(name, offset);
      if (name === "<<" && key.type === "PLAIN") merged.push(...this.#merged(value, depth, offset));
      else own.set(name, this.#convert(value, depth + 1));
    }
    return Object.assign({}, ...merged.reverse(), Object.fromEntries(own));
  }

  /** The mappings that `<<` brings in, the first of which wins. */
  #merged(node: ParsedNode | null, depth: number, offset: number): unknown[] {
    // This counts as a level, or a chain of merges could be of any length.
    const mappings = [this.#convert(node, depth + 1)].flat();
    if (mappings.every((each) => each?.constructor === Object)) return mappings;
    throw this.#refusal(offset, '"<<" takes a mapping, or a list of them');
  }

  #resolve(node: ParsedNode): ParsedNode {
    if (!isAlias(node)) {
      // Reading an anchor again through an alias must not make it the latest of its name.
      if (node.anchor !== undefined && !this.#targets.has(node)) {
        this.#anchors.set(node.anchor, node);
        this.#targets.set(node, node);
      }
      return node;
    }
    const [offset] = node.range;
    const target = this.#targets.get(node) ?? this.#anchors.get(node.source);
    if (target === undefined) {
      throw this.#refusal(
        offset,
        "no anchor has this name; a value that begins with * needs quotes",
      );
    }
    if (this.#open.has(target)) {
      throw this.#refusal(offset, `the alias *${node.source} is inside its own anchor, a cycle`);
    }
    this.#targets.set(node, target);
    if (++this.#aliases > LIMITS.aliases) {
      throw this.#refusal(offset, `the file uses aliases more than ${LIMITS.aliases} times`);
    }
    return target;
  }

  #counted<Value>(value: Value, offset: number): Value {
    this.#bytes += JSON.stringify(value).length + 1;
    if (this.#bytes > LIMITS.jsonBytes) throw this.#tooLarge(offset);
    return value;
  }

  #invalid({ code, message, pos: [offset] }: YAMLError): ProblemError {
    const why = CAUSES[code] ?? message.replace(/^[A-Z](?=[a-z])/, lowerCase);
    return this.#refusal(offset, maskSecrets(why));
  }

  #tooLarge(offset: number): ProblemError {
    return this.#refusal(offset, "the definitions exceed 1 MiB here, which is the limit");
  }

  #tooDeep(offset: number): ProblemError {
    return this.#refusal(offset, `values are nested more than ${LIMITS.depth} levels deep`);
  }

  #refusal(offset: number, why: string): ProblemError {
    return new ProblemError("apply.invalid", `${this.#lineAt(offset)}: ${why}`);
  }

  #lineAt(offset: number): string {
    return `${this.name} line ${this.#text.slice(0, offset).split("\n").length}`;
  }
}

/**
 * The composer would go on to collect every mistake, and a million take ten seconds. It has no option
 * for that, so its list of errors throws. If that fails one day, only the time is lost.
 */
function stopAtFirstError(composer: Composer, refusal: (error: YAMLError) => Error): void {
  let first: Error | null = null;
  const push = (error: YAMLError) => {
    throw first ??= refusal(error);
  };
  Object.assign(composer, { errors: Object.assign([], { push }) });
}

/** Takes UTF-16 with a byte order mark too, as PowerShell writes it, and any line ending. */
function decoded(bytes: Uint8Array): string {
  const wide = BYTE_ORDER_MARKS.find(({ mark }) => mark.every((byte, at) => bytes[at] === byte));
  return new TextDecoder(wide?.encoding ?? "utf-8").decode(bytes).replace(/\r\n?/g, "\n");
}

/** A number such as `0755` or `1.10` stays text, because an agent must get it as it is written. */
function scalarOf({ value, source, type }: Scalar.Parsed): unknown {
  if (typeof value === "string") return type?.startsWith("BLOCK") ? value.trimEnd() : value;
  if (value === null) return null;
  return String(value) === source && JSON.stringify(value) === source ? value : source;
}

function isBlank({ contents }: Document.Parsed): boolean {
  return contents === null || (isScalar(contents) && contents.source === "");
}

function lowerCase(text: string): string {
  return text.toLowerCase();
}
