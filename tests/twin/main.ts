/**
 * `deno task twin [--seed N] [--steps N] [--services NAME,…] [--package DEB] [--keep-going]`
 *
 * Does what administrators do to a protected pair and to one plain server, disturbs the pair, and
 * fails if it is ever worse off. Needs root and debootstrap. `tests/twin/DESIGN.md` has the rules.
 *
 *     --steps N            40 by default; 300 are enough for every action
 *     --services NAME,…    of postgresql, mariadb, redis and nginx
 *     --package DEB        by default, this tree is built
 *     --upgrade-from DEB   protects with that package, and then upgrades under writes
 *     --only STEP,…        these steps in this order; each run prints its own at the start
 *     --keep-going         lists all violations
 *     --log FILE           gets all commands, the status and the journals, also of a clean run
 *     --list               prints all steps
 *
 * @module
 */
import { parseArguments, refuseArguments, wholeArgument } from "../../scripts/usage.ts";
import { ACTIONS } from "./actions/all.ts";
import { findMissing } from "./bed/bed.ts";
import { buildPackage } from "./packages.ts";
import { drawPlan, parsePlan, PROCEDURES, type Step } from "./plan.ts";
import { Run } from "./run.ts";
import { type Service, SERVICES } from "./services/all.ts";

const { values } = parseArguments({
  options: {
    "seed": { type: "string", default: "1" },
    "steps": { type: "string", default: "40" },
    "services": { type: "string" },
    "package": { type: "string" },
    "upgrade-from": { type: "string" },
    "log": { type: "string" },
    "only": { type: "string" },
    "keep-going": { type: "boolean", default: false },
    "list": { type: "boolean", default: false },
  },
});

/** Adds the steps that the options imply. */
function readPlan(given: readonly string[]): Step[] {
  const names = given.some((name) => /^protect(@|$)/.test(name))
    ? [...given]
    : ["protect", ...given];
  if (values["upgrade-from"] !== undefined && !names.includes("upgrade")) {
    const after = names.findIndex((name) => name.startsWith("protect")) + 1;
    names.splice(after, 0, "upgrade", "add-snapshots");
  }
  return parsePlan(names);
}

function choosePlan(): { steps: readonly Step[]; services: readonly Service[] } {
  const given = values.services?.split(",").map((name) =>
    SERVICES.find((each) => each === name) ?? refuseArguments(`--services takes ${SERVICES}`)
  );
  if (values.only === undefined) {
    const services = [...new Set(given ?? SERVICES)];
    const seed = wholeArgument("seed", values.seed);
    return {
      services,
      steps: readPlan(drawPlan(seed, wholeArgument("steps", values.steps), services)),
    };
  }
  try {
    const steps = readPlan(values.only.split(","));
    const used = SERVICES.filter((name) => given?.includes(name) || values.only?.includes(name));
    return { steps, services: used.length === 0 ? SERVICES : used };
  } catch (error) {
    return refuseArguments(`${error instanceof Error ? error.message : error}; see --list`);
  }
}

function showEvidence(text: string): void {
  const file = values.log ?? Deno.makeTempFileSync({ prefix: "pentad-twin-", suffix: ".log" });
  Deno.writeTextFileSync(file, `${text}\n`, { append: true });
  console.log(`        evidence: ${file}`);
}

if (values.list) {
  for (const { name, manual } of ACTIONS) console.log(`${name.padEnd(34)}${manual}`);
  console.log(Object.keys(PROCEDURES).join("\n"));
  Deno.exit();
}
const plan = choosePlan();
const missing = await findMissing();
if (missing !== null) refuseArguments(`this machine cannot run a twin: ${missing}`);
const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
const run = new Run({
  ...plan,
  deb: values.package ?? await buildPackage(folder),
  bed: { hasMapper: true },
  upgradeFrom: values["upgrade-from"],
  keepsGoing: values["keep-going"],
  wantsAllEvidence: values.log !== undefined,
  showEvidence,
});
const title = values.only === undefined ? `seed ${values.seed}` : "the given steps";
run.say(title);
const found = await run.play();
run.say([`${title}: ${found.length === 0 ? "clean" : "FAILED"}`, ...found].join("\n- "));
Deno.exit(found.length === 0 ? 0 : 1);
