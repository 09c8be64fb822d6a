/**
 * Parses hand-written JSON (JSONC, with comments and trailing commas) and records the line of
 * every value, so that an error message can name the line. It refuses duplicate keys, which
 * `JSON.parse` accepts.
 *
 * @module
 */
import { nearest } from "./nearest.ts";
import { parseJson } from "../codec/json.ts";

/**
 * Some Windows editors write a byte order mark at the start of a file; RFC 8259 section 8.1 allows
 * a parser to ignore it.
 */
const BYTE_ORDER_MARK = "\ufeff";
/** Maximum nesting depth. */
const DEPTH_MAX = 32;

/** The path to a value: object keys and array indexes. */
export type JsonPath = readonly (string | number)[];

/** The parsed value, or where and why parsing failed. */
export type PlacedJson =
  | { readonly ok: true; readonly value: unknown; lineOf(path: JsonPath): number }
  | { readonly ok: false; readonly line: number; readonly why: string };

/**
 * Parses JSON text. Lines are numbered from 1. For a missing path, `lineOf` returns the line of its
 * nearest parent.
 */
export function parseJsonPlaces(text: string): PlacedJson {
  const scanner = new Scanner(text);
  try {
    const value = scanner.document();
    const { lines } = scanner;
    return {
      ok: true,
      value,
      lineOf(path) {
        for (let length = path.length; length > 0; length--) {
          const line = lines.get(JSON.stringify(path.slice(0, length)));
          if (line !== undefined) return line;
        }
        return lines.get("[]") ?? 1;
      },
    };
  } catch (error) {
    if (error instanceof Fault) return { ok: false, line: error.line, why: error.message };
    throw error;
  }
}

/** Aborts parsing; caught in `parseJsonPlaces`. */
class Fault extends Error {
  readonly line: number;
  constructor(line: number, why: string) {
    super(why);
    this.line = line;
  }
}

class Scanner {
  readonly lines = new Map<string, number>();
  readonly #text: string;
  readonly #path: (string | number)[] = [];
  #at = 0;
  #line = 1;

  constructor(text: string) {
    this.#text = text;
  }

  document(): unknown {
    if (this.#text.startsWith(BYTE_ORDER_MARK)) this.#at++;
    this.#space();
    if (this.#at >= this.#text.length) throw new Fault(1, "the file is empty");
    const value = this.#value();
    this.#space();
    if (this.#at < this.#text.length) {
      throw this.#fault("unexpected text after the end of the object");
    }
    return value;
  }

  #value(): unknown {
    this.#space();
    const key = JSON.stringify(this.#path);
    // Record the value's line, unless it is an object member: then its key's line is already
    // recorded.
    if (!this.lines.has(key)) this.lines.set(key, this.#line);
    if (this.#path.length > DEPTH_MAX) {
      throw this.#fault(`values are nested more than ${DEPTH_MAX} levels deep`);
    }
    const next = this.#text[this.#at];
    if (next === "{") return this.#object();
    if (next === "[") return this.#array();
    if (next === '"') return this.#string();
    return this.#word();
  }

  #object(): unknown {
    const found = new Map<string, unknown>();
    this.#at++;
    if (this.#closes("}")) return {};
    for (;;) {
      this.#space();
      if (this.#text[this.#at] !== '"') {
        throw this.#fault(this.#comment() ?? "expected a key in double quotes");
      }
      const key = this.#string();
      if (found.has(key)) throw this.#fault(`key ${JSON.stringify(key)} appears twice`);
      this.#path.push(key);
      this.lines.set(JSON.stringify(this.#path), this.#line);
      this.#space();
      if (this.#text[this.#at++] !== ":") {
        throw this.#fault(`":" is missing after ${JSON.stringify(key)}`);
      }
      found.set(key, this.#value());
      this.#path.pop();
      if (this.#ends("}")) return Object.fromEntries(found);
    }
  }

  #array(): unknown {
    const found: unknown[] = [];
    this.#at++;
    if (this.#closes("]")) return found;
    for (;;) {
      this.#path.push(found.length);
      found.push(this.#value());
      this.#path.pop();
      if (this.#ends("]")) return found;
    }
  }

  #string(): string {
    const from = this.#at++;
    while (this.#at < this.#text.length) {
      const char = this.#text[this.#at++];
      if (char === "\n") break;
      if (char === "\\") this.#at++;
      if (char === '"') {
        const value = parseJson(this.#text.slice(from, this.#at));
        if (typeof value === "string") return value;
        throw this.#fault("a string contains a control character or an invalid escape");
      }
    }
    throw this.#fault("unterminated string");
  }

  #word(): unknown {
    const word = /^[^\s,:{}[\]"/]*/.exec(this.#text.slice(this.#at, this.#at + 80))?.[0] ?? "";
    if (word === "") {
      throw this.#fault(
        this.#at >= this.#text.length ? "unexpected end of file" : "a value is missing",
      );
    }
    const value = parseJson(word);
    if (value === undefined) {
      const meant = nearest(word.toLowerCase(), ["true", "false", "null"]);
      throw this.#fault(
        this.#comment() ??
          (meant
            ? `invalid JSON value; did you mean ${meant}?`
            : "invalid JSON value; strings need double quotes"),
      );
    }
    this.#at += word.length;
    return value;
  }

  #closes(bracket: string): boolean {
    this.#space();
    if (this.#text[this.#at] !== bracket) return false;
    this.#at++;
    return true;
  }

  /**
   * Called after each element of an array or object. Returns true if the closing `bracket` comes
   * next, or false if another element follows.
   */
  #ends(bracket: string): boolean {
    const line = this.#line;
    if (this.#closes(bracket)) return true;
    if (this.#text[this.#at] !== ",") {
      // Report a missing comma on the line where it belongs, not on the line of the next token.
      throw new Fault(
        line,
        this.#comment() ?? `"," or "${bracket}" is missing at the end of the line`,
      );
    }
    this.#at++;
    return this.#closes(bracket);
  }

  #comment(): string | null {
    return this.#text[this.#at] === "#" ? "comments must start with //, not #" : null;
  }

  /** Skips white space and comments. */
  #space(): void {
    while (this.#at < this.#text.length) {
      const char = this.#text[this.#at] ?? "";
      if (char === "/") {
        if (!this.#skipComment()) return;
        continue;
      }
      if (!" \t\r\n".includes(char)) return;
      if (char === "\n") this.#line++;
      this.#at++;
    }
  }

  #skipComment(): boolean {
    const kind = this.#text.slice(this.#at, this.#at + 2);
    if (kind !== "//" && kind !== "/*") return false;
    const end = this.#text.indexOf(kind === "//" ? "\n" : "*/", this.#at + 2);
    if (end < 0 && kind === "/*") throw this.#fault('a comment has no closing "*/"');
    const next = end < 0 ? this.#text.length : kind === "//" ? end : end + 2;
    this.#line += this.#text.slice(this.#at, next).split("\n").length - 1;
    this.#at = next;
    return true;
  }

  #fault(why: string): Fault {
    return new Fault(this.#line, why);
  }
}
