/**
 * Everything that users and programs depend on, as lists of lines: a version is compatible if it
 * still has every released line. At a release, `deno run -A tests/cli/surface.ts >
 * tests/cli/released/COMMIT.json` records it.
 *
 * @module
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { allRoutes } from "../../mod/api/app.ts";
import { openapi } from "../../mod/api/openapi.ts";
import { EXIT, PROBLEMS } from "../../mod/base/problem/problem.ts";
import { REASONS } from "../../mod/base/reason.ts";
import { settingsSchema } from "../../mod/base/settings_schema.ts";
import { findStem } from "../../mod/base/stored/stored_file.ts";
import { STORED_FILES } from "../../mod/base/stored/table.ts";
import { Cli } from "../../mod/cli/cli.ts";
import { realIo } from "../../mod/cli/io.ts";
import { buildProgram } from "../../mod/cli/program.ts";
import { SPECIALS } from "../../mod/config/fuse/virtual/names.ts";

/**
 * `offers`: later versions may only add lines. `needs`: what a caller must provide; later versions
 * may not add to it.
 */
export interface Surface {
  readonly offers: Readonly<Record<string, readonly string[]>>;
  readonly needs: readonly string[];
}

/** More arguments than any command accepts, except for those that accept any number. */
const MANY = 4;

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

interface Operation {
  readonly parameters: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { schema?: Schema }>> };
  readonly responses: Readonly<
    Record<string, { readonly content?: Readonly<Record<string, { schema?: Schema }>> }>
  >;
}

/** The surface of the version in this tree. */
export async function surfaceOf(): Promise<Surface> {
  const refuse = () => Promise.reject(new Error("Nothing runs here"));
  const wiring = { daemon: refuse, disks: refuse };
  const program = await buildProgram(
    new Cli(realIo(), { ...wiring, offline: refuse, file: null, command: [] }),
  );
  const routes = routesIn(inlined(openapi(allRoutes(), "1")));
  const settings = settingsSchema() as Schema;
  const sorted = (lines: readonly string[]) => [...new Set(lines)].sort();
  return {
    offers: {
      commands: sorted(commandsBelow(program, [""])),
      routes: sorted(routes.offers),
      settings: sorted(fieldsOf(settings)),
      exits: Object.entries(EXIT).map(([name, code]) => `${name} ${code}`),
      problems: Object.entries(PROBLEMS).map(([code, { exit, status }]) =>
        `${code} exit ${exit} status ${status}`
      ).sort(),
      reasons: Object.keys(REASONS).sort(),
      files: sorted([
        ...SPECIALS.map(({ name, kind }) => `${name} ${kind}`),
        ...STORED_FILES.tree.map(findStem),
      ]),
    },
    needs: sorted([...routes.needs, ...neededBy(settings).map((field) => `settings ${field}`)]),
  };
}

/** Lists what has been removed since the released version, and what is newly required. */
export function brokenBy(today: Surface, released: Surface): string[] {
  const missing = Object.entries(released.offers).flatMap(([part, lines]) => {
    const there = new Set(today.offers[part]);
    return lines.filter((line) => !there.has(line)).map((line) => `${part}: ${line}`);
  });
  // New calls and settings may require anything.
  const known = new Set(["settings", ...(released.offers.routes ?? []).map(callOf)]);
  const asked = today.needs.filter((line) =>
    !released.needs.includes(line) && !isInNewField(line, released) &&
    known.has(line.startsWith("settings ") ? "settings" : callOf(line))
  );
  return [...missing, ...asked.map((line) => `needed now: ${line}`)];
}

/** No released caller sends a new field. If that is itself required, it has a line of its own. */
function isInNewField(line: string, { offers }: Surface): boolean {
  const [, call, parent] = /^([A-Z]+ \S+) (\S+)\.[^.]+$/.exec(line) ?? [];
  return parent !== undefined && !offers.routes?.includes(`${call} takes ${parent}`);
}

/** `GET /v1/status` */
function callOf(line: string): string {
  return line.split(" ", 2).join(" ");
}

/** Every option and argument of each command, by each of the command's names. */
function commandsBelow(command: CommandUnknownOpts, chains: readonly string[]): string[] {
  const own = chains.flatMap((chain) => [
    ...command.options.flatMap((option) => [
      ...[option.long, option.short].flatMap((flag) => flag ? [`${chain} ${flag}`.trim()] : []),
      ...(option.argChoices ?? []).map((word) => `${chain} ${option.long} ${word}`.trim()),
      `${chain} ${option.long}${option.required ? " VALUE" : ""}`.trim(),
    ]),
    ...countsOf(command).map((count) => `${chain} with ${count} arguments`.trim()),
  ]);
  return [
    ...own,
    ...command.commands.flatMap((each) => {
      const names = [each.name(), ...each.aliases()];
      return commandsBelow(
        each,
        chains.flatMap((chain) => names.map((name) => `${chain} ${name}`)),
      );
    }),
  ];
}

function countsOf({ registeredArguments: all, commands }: CommandUnknownOpts): number[] {
  if (commands.length > 0) return [];
  const most = all.some(({ variadic }) => variadic) ? MANY : all.length;
  const least = all.filter(({ required }) => required).length;
  return Array.from({ length: most - least + 1 }, (_, at) => least + at);
}

type Paths = Readonly<Record<string, Readonly<Record<string, Operation>>>>;

/** Replaces each reference to a named schema by that schema. */
function inlined(document: Readonly<Record<string, unknown>>): { readonly paths: Paths } {
  const { schemas } = document.components as { readonly schemas: Readonly<Record<string, Schema>> };
  const text = JSON.stringify(document.paths, (_key, value) => {
    const name = /^#\/components\/schemas\/(\w+)$/.exec(value?.$ref ?? "")?.[1];
    return name === undefined ? value : schemas[name];
  });
  return { paths: JSON.parse(text) };
}

function routesIn({ paths }: { readonly paths: Paths }) {
  const offers: string[] = [];
  const needs: string[] = [];
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, { parameters, requestBody, responses }] of Object.entries(methods)) {
      const route = `${method.toUpperCase()} ${path}`;
      offers.push(...parameters.map((each) => `${route} ${each.in} ${each.name}`));
      for (const [type, { schema = {} }] of Object.entries(requestBody?.content ?? {})) {
        offers.push(`${route} takes ${type}`);
        offers.push(...fieldsOf(schema).map((field) => `${route} takes ${field}`));
        needs.push(...neededBy(schema).map((field) => `${route} ${field}`));
      }
      for (const [status, { content = {} }] of Object.entries(responses)) {
        if (Number(status) >= 400) continue;
        for (const [type, { schema = {} }] of Object.entries(content)) {
          offers.push(`${route} answers ${status} ${type}`);
          offers.push(...fieldsOf(schema).map((field) => `${route} answers ${field}`));
        }
      }
    }
  }
  return { offers, needs };
}

/**
 * Names of all fields with their path, such as `nodes.name`, and the fixed values that a field may
 * have.
 */
function fieldsOf(schema: Schema, place = ""): string[] {
  const inner = [schema.items, ...partsOf(schema)].filter((each) => each !== undefined);
  return [
    ...Object.entries(schema.properties ?? {}).flatMap(([name, each]) => {
      const here = place === "" ? name : `${place}.${name}`;
      return [here, ...fieldsOf(each, here)];
    }),
    ...(schema.enum ?? []).map((word) => `${place}=${word}`),
    ...inner.flatMap((each) => fieldsOf(each, place)),
  ];
}

function neededBy(schema: Schema, place = ""): string[] {
  const inner = [schema.items, ...partsOf(schema)].filter((each) => each !== undefined);
  return [
    ...(schema.required ?? []).map((name) => place === "" ? name : `${place}.${name}`),
    ...Object.entries(schema.properties ?? {})
      .flatMap(([name, each]) => neededBy(each, place === "" ? name : `${place}.${name}`)),
    ...inner.flatMap((each) => neededBy(each, place)),
  ];
}

function partsOf({ anyOf = [], oneOf = [], allOf = [] }: Schema): readonly Schema[] {
  return [...anyOf, ...oneOf, ...allOf];
}

if (import.meta.main) console.log(JSON.stringify(await surfaceOf(), null, 1));
