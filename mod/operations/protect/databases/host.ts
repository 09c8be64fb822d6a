/** Runs the scripts of an engine on this node's host. Pure. @module */
import { adviseInstall } from "../../../base/platform/distribution.ts";
import { ENGINES } from "../../../ha/mod.ts";
import { ask, type Asking } from "../../calls.ts";
import type { Lack, Script } from "../host_calls.ts";
import type { Plan } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { lookAtDistribution, lookForLines } from "../task.ts";
import type { DatabaseEngine, Facts } from "./engine.ts";
import * as scripts from "./scripts.ts";

export function* inspectServer(engine: DatabaseEngine, args: readonly string[]): Asking<Facts> {
  const script = `${scripts.INSPECTION}\n${engine.inspect}`;
  const { code, out, err } = yield* ask("lookAtHost", { script, args });
  if (code === 0) return parseFacts(out);
  throw cannotProtect(err.trim().split("\n").at(-1) || `${args[0]} does not answer`);
}

/** Parses lines of the form `NAME VALUE`. A name that is repeated has a list. */
function parseFacts(text: string): Facts {
  const facts: Record<string, string> = {};
  for (const [, name = "", value = ""] of text.matchAll(/^([a-z_]+) ?(.*)$/gm)) {
    facts[name] = facts[name] ? `${facts[name]}\n${value}` : value;
  }
  return facts as Facts;
}

export function listPackages({ packages }: Facts): readonly string[] {
  return packages.split("\n").filter((each) => each !== "");
}

export function* findLacks(
  engine: DatabaseEngine,
  plan: Plan<Facts>,
  check: string,
): Asking<readonly Lack[]> {
  const { script, args } = scriptFor(engine, plan, check);
  const lines = yield* lookForLines(script, ...args);
  if (lines.length === 0) return [];
  const distribution = yield* lookAtDistribution();
  return lines.map((line) => {
    const [what = "", remedy = "", absent = ""] = line.split("\t");
    return { what, remedy: remedy || adviseInstall(distribution, [absent]) };
  });
}

/** A plan of version 0.2.0 may have an address without a prefix, which no access rule takes. */
function formatNetwork(address: string | null): string {
  if (address === null || address.includes("/")) return address ?? "";
  return `${address}/${address.includes(":") ? 128 : 32}`;
}

/** Returns `body` with the functions of the engine, and with the facts as variables. */
export function scriptFor(engine: DatabaseEngine, plan: Plan<Facts>, body: string): Script {
  const values = Object.entries({
    former_unit: "",
    ...plan.service.details,
    name: plan.service.name,
    source: plan.source,
    standby: plan.standby,
    address: formatNetwork(plan.address),
    process: ENGINES[engine.engine].process,
    signal: engine.signal,
  }).filter(([name]) => /^[a-z_]+$/.test(name));
  const variables = values.map(([name], at) => `${name}=\${${at + 1}}`).join(" ");
  return {
    script: [variables, scripts.FUNCTIONS, engine.functions, body].join("\n"),
    args: values.map(([, value]) => value),
  };
}
