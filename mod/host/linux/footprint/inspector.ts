/**
 * `pentad inspector`, which observes and inspects the protected services for its daemon. It is a
 * process of its own because it waits for disks, and because killing it releases all that it holds.
 * It answers one line of JSON with another, and ends with its input.
 *
 * @module
 */
import { fromHex } from "../../../base/codec/bytes.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { listShortfalls } from "../../../base/requirements/compare.ts";
import type { InspectorCalls, Outline } from "../../../base/requirements/inspector_calls.ts";
import { readLines } from "../../../base/text/lines.ts";
import { unpackRequirements } from "./values/bundles.ts";
import { hasOwnRoot } from "./condition.ts";
import { Fanotify } from "./fanotify.ts";
import { describeHere, listUsageNeeds, type Tools, viewHost } from "./host_view.ts";
import { installItems, packItems } from "./fetch.ts";
import { Observer } from "./observer.ts";
import { listCompanions } from "./own_packages.ts";
import { Packages } from "./packages.ts";
import { readTraffic } from "./server_sockets.ts";
import { prepareStandby, releaseStandby } from "./standby.ts";
import { surveyService } from "./survey.ts";
import { locateControlGroup, showUnits } from "./units.ts";
import { listBarriers } from "./used_paths.ts";
import { reviewJobs } from "../jobs/survey.ts";
import { listBusyJobs } from "../jobs/triggers.ts";

const CALL_CHARACTERS_MAX = 8 * 1024 ** 2;
const IDLE_MS = 2000;
/** Lets the kernel merge events, and bounds this process's share of a processor. */
const REST_MS = 20;
const READS_PER_TURN = 8;

type Answers = {
  readonly [Name in keyof InspectorCalls]: (
    ...args: Parameters<InspectorCalls[Name]>
  ) => Promise<ReturnType<InspectorCalls[Name]>>;
};

interface Call {
  readonly name: keyof Answers;
  readonly args: readonly unknown[];
  readonly key: string;
}

/** By service. A text says why it has no observer. */
type Observers = Map<string, Observer | string>;

export async function runInspector(): Promise<never> {
  const [observers, packages]: [Observers, Packages] = [new Map(), new Packages()];
  void keepDraining(observers);
  for await (const line of readLines(Deno.stdin.readable, CALL_CHARACTERS_MAX)) {
    const { name, args, key }: Call = JSON.parse(line);
    const answers = bindAnswers(observers, { packages, key: fromHex(key) ?? new Uint8Array() });
    try {
      console.log(JSON.stringify({ result: await Reflect.apply(answers[name], null, args) }));
    } catch (error) {
      console.log(JSON.stringify({ error: messageOf(error) }));
    }
  }
  Deno.exit(0);
}

function bindAnswers(observers: Observers, tools: Tools): Answers {
  return {
    observe: (outlines, managed = []) => observe(observers, outlines, managed),
    survey: (outline, earlier) =>
      surveyService({ ...tools, outline, earlier, observer: observers.get(outline.name) ?? null }),
    async check(packed, source) {
      const requirements = unpackRequirements(packed);
      const names = requirements.flatMap((need) => need.kind === "unit" ? [need.name] : []);
      const host = await viewHost(requirements, await showUnits(names), tools);
      return listShortfalls(requirements, host, source);
    },
    describe: (usage) => describeHere(listUsageNeeds(usage), [], tools),
    reviewJobs,
    listBusyJobs,
    readTraffic,
    packItems: (items) => packItems(items, tools.key),
    installItems: (archive) => installItems(archive, tools.key),
    listCompanions: (units) => listCompanions(units, tools.packages),
    prepareStandby: (settings, host, ledger) =>
      prepareStandby(settings, { ...tools, host, ledger }),
    releaseStandby: (kept, ledger) => releaseStandby(kept, ledger).then(() => null),
  };
}

async function observe(
  observers: Observers,
  outlines: readonly Outline[],
  managed: readonly string[],
): Promise<null> {
  for (const [name, observer] of observers) {
    if (outlines.some((each) => each.name === name)) continue;
    if (typeof observer !== "string") observer.group.close();
    observers.delete(name);
  }
  for (const outline of outlines.filter(({ units }) => units.length > 0)) {
    const units = await showUnits(outline.units);
    const observer = observers.get(outline.name) ?? openObserver();
    observers.set(outline.name, observer);
    if (typeof observer === "string") continue;
    observer.controlGroups = units.filter((unit) => !hasOwnRoot(unit)).map(locateControlGroup);
    observer.setBarriers(listBarriers(outline, units));
    observer.managed = managed;
    observer.refresh();
  }
  return null;
}

function openObserver(): Observer | string {
  try {
    return new Observer();
  } catch (error) {
    return messageOf(error);
  }
}

async function keepDraining(observers: Observers): Promise<never> {
  const listOpen = () => [...observers.values()].filter((each) => typeof each !== "string");
  while (true) {
    await Fanotify.awaitAny(listOpen().map(({ group }) => group), IDLE_MS);
    for (const observer of listOpen()) {
      for (let reads = 0; reads < READS_PER_TURN; reads++) if (!observer.drain()) break;
    }
    await new Promise((resolve) => setTimeout(resolve, REST_MS));
  }
}
