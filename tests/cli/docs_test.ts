/** The program understands every command in the README and the manual. */
import assert from "node:assert/strict";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { Cli } from "../../mod/cli/cli.ts";
import { PROTECT_EXAMPLES } from "../../mod/cli/commands/protect/examples.ts";
import { realIo } from "../../mod/cli/io.ts";
import { OVERVIEW } from "../../mod/cli/man/overview.ts";
import { buildProgram } from "../../mod/cli/program.ts";
import { listSources } from "../../scripts/checks/imports.ts";

const ROOT = new URL("../../", import.meta.url).pathname;
const PAGES = ["README.md", ...["docs", "docs/reference", "docs/runbooks"].flatMap(listPages)];

function listPages(folder: string): string[] {
  return [...Deno.readDirSync(`${ROOT}${folder}`)].filter(({ isFile }) => isFile)
    .map(({ name }) => `${folder}/${name}`).sort();
}

interface Shown {
  readonly where: string;
  /** The command is part of a sentence, which may omit arguments. */
  readonly isShort: boolean;
  readonly words: readonly string[];
}

/** A line of `status` about what pentad is doing. A command never ends in a full stop. */
const PRINTED_SENTENCE = /^ *pentad [a-z]+ [^#]*\w\.$/;

/** The commands in code blocks, and those that stand alone between backticks. */
function shownIn(page: string): Shown[] {
  const found: Shown[] = [];
  let isCode = false;
  let continued = "";
  for (const [at, line] of Deno.readTextFileSync(`${ROOT}${page}`).split("\n").entries()) {
    if (line.startsWith("```")) isCode = !isCode;
    else if (isCode && PRINTED_SENTENCE.test(line)) continue;
    else if (isCode && line.endsWith("\\")) continued += line.slice(0, -1);
    else {
      const texts = isCode
        ? [continued + line]
        : [...line.matchAll(/`([^`]+)`/g)].map(([, text]) => text ?? "");
      continued = "";
      for (const text of texts) {
        for (const words of commandsOf(text)) {
          found.push({ where: `${page}:${at + 1}`, words, isShort: !isCode });
        }
      }
    }
  }
  return found;
}

/** `nodeA# ./pentad install && pentad init prod # a comment` contains two commands. */
function commandsOf(text: string): string[][] {
  return wordsOf(text).flatMap((words) => {
    const at = words.findIndex((word) => /^(\.\/)?pentad$/.test(word));
    const before = words.slice(0, at).every((word) => /^\S+#$/.test(word));
    return at < 0 || !before || at === words.length - 1 ? [] : [words.slice(at + 1)];
  });
}

/** Splits like a shell, as far as the pages need it: quotes, comments, `&&`, `|`, `>` and `&`. */
function wordsOf(text: string): string[][] {
  const commands: string[][] = [[]];
  for (const [, double, single, bare = ""] of text.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)) {
    const words = commands.at(-1) ?? [];
    if (double !== undefined || single !== undefined) words.push(double ?? single ?? "");
    else if (bare === "#") break;
    else if (["&&", "|", ">", "<", "&"].includes(bare)) commands.push([]);
    else words.push(bare);
  }
  return commands;
}

function disarm(command: CommandUnknownOpts): void {
  command.exitOverride().configureOutput({ writeErr: () => {}, writeOut: () => {} });
  command.allowExcessArguments(false).action(() => {});
  for (const each of command.commands) disarm(each);
}

/** What a sentence may omit. */
const LEFT_OUT = ["commander.missingArgument", "commander.missingMandatoryOptionValue"];

async function fault({ where, words, isShort }: Shown): Promise<string | null> {
  // An ellipsis stands for something that the reader has to fill in.
  if (words.some((word) => word.includes("…"))) return null;
  const program = await buildProgram(new Cli(realIo(), null));
  disarm(program);
  try {
    await program.parseAsync(words, { from: "user" });
    return null;
  } catch (error) {
    const { code = "", message = "" } = error as { code?: string; message?: string };
    if (code === "commander.helpDisplayed") return null;
    if (isShort && LEFT_OUT.includes(code)) return null;
    return `${where}: pentad ${words.join(" ")}: ${message}`;
  }
}

Deno.test("the program accepts every command in the README and the docs", async () => {
  const shown = PAGES.flatMap(shownIn);
  assert.ok(shown.length > 100, `${shown.length} commands were found`);
  const faults: string[] = [];
  // deno-lint-ignore no-await-in-loop -- the parser is quick
  for (const each of shown) faults.push(...[await fault(each)].filter((text) => text !== null));
  assert.deepEqual(faults, []);
});

Deno.test("the program accepts every example in its help", async () => {
  const examples = (OVERVIEW + PROTECT_EXAMPLES).match(/(?<= {2}pentad )\S+( \S+)*/g) ?? [];
  assert.ok(examples.length > 20, `${examples.length} examples were found`);
  for (const example of examples) {
    assert.equal(await fault({ where: "help", words: example.split(" "), isShort: false }), null);
  }
});

Deno.test("every link between pages leads to an existing page and heading", () => {
  const faults: string[] = [];
  for (const page of PAGES) {
    const folder = page.slice(0, page.lastIndexOf("/") + 1);
    for (
      const [, target = ""] of Deno.readTextFileSync(`${ROOT}${page}`).matchAll(/\]\(([^)]+)\)/g)
    ) {
      if (/^https?:/.test(target)) continue;
      const [path = "", heading] = target.split("#");
      const place = new URL(path === "" ? page : folder + path, `file://${ROOT}`).pathname;
      try {
        const text = Deno.readTextFileSync(place);
        const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, each = ""]) =>
          each.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-")
        );
        if (heading !== undefined && !headings.includes(heading)) faults.push(`${page}: ${target}`);
      } catch {
        faults.push(`${page}: ${target}`);
      }
    }
  }
  assert.deepEqual(faults, []);
});

function readPage(page: string): string {
  return Deno.readTextFileSync(`${ROOT}${page}`);
}

function listLinkedPages(text: string): string[] {
  return [...text.matchAll(/\]\(((?:\w+\/)?[\w-]+\.md)/g)].map(([, name]) => `docs/${name}`);
}

Deno.test("the index lists every page", () => {
  const listed = new Set(listLinkedPages(readPage("docs/README.md")));
  const pages = PAGES.filter((page) => !page.endsWith("README.md"));
  assert.deepEqual([...listed].sort(), pages.sort());
});

Deno.test("the messages that the page on trouble quotes are the program's", () => {
  const code = listSources(`${ROOT}mod`).map((path) => Deno.readTextFileSync(path)).join("");
  const quoted = (readPage("docs/troubleshooting.md").match(/^\|[^|]+/gm) ?? [])
    .flatMap((cell) => cell.split("`").filter((_, at) => at % 2 === 1));
  assert.ok(quoted.length > 10);
  assert.deepEqual(quoted.filter((text) => !code.includes(text)), []);
});
