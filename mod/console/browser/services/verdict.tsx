/** The answer to "is my service safe?". It is the daemon's, and is shown only while it is live. @module */
import { useMemo } from "preact/hooks";
import { counted } from "../../../base/text/counted.ts";
import { NOTHING_TO_DO } from "../../../explain/briefing/wording.ts";
import type { StatusDocument } from "../../../node/view.ts";
import { isCutOff, useConsole } from "../shell/context.ts";
import { Icon } from "../ui/icon.tsx";
import type { Shown } from "../ui/states.ts";
import { SituationDetails } from "./situations.tsx";

const UNKNOWN: Shown = { tone: "warn", text: "The state of the services is unknown" };

export function Verdict() {
  const { status, isLive } = useConsole();
  const verdict = headlineOf(status);
  const { tone, text } = isLive ? verdict : UNKNOWN;
  // A headline may count seconds, which a screen reader must not announce one by one.
  const announced = useMemo(() => text, [text.replaceAll(/\d+/g, "")]);
  return (
    <div class={`verdict ${tone}`}>
      <Icon tone={tone} />
      <div>
        <h1>{text}</h1>
        <span class="unseen" aria-live="polite">{announced}</span>
        {isLive ? <Details /> : <p>Before the connection was lost: {verdict.text}</p>}
      </div>
    </div>
  );
}

function Details() {
  const { status } = useConsole();
  const { situations = [] } = status;
  const [first] = situations;
  if (first === undefined) return <p>{factsOf(status)}</p>;
  return (
    <>
      <SituationDetails situation={first} />
      {situations.every(({ steps }) => steps.length === 0) && <p>{NOTHING_TO_DO}</p>}
    </>
  );
}

function headlineOf(status: StatusDocument): Shown {
  const [first] = status.situations ?? [];
  if (first === undefined) return verdictOf(status);
  const isUnderWay = first.cause === "failover" || first.cause === "starting";
  return { tone: isUnderWay ? "busy" : first.grade, text: first.facts[0] ?? "" };
}

/** The headline for the answer of an older daemon, which has no situations. */
function verdictOf(status: StatusDocument): Shown {
  const { protection, resources } = status;
  if (protection === undefined) {
    return {
      tone: "idle",
      text: resources.length === 0 ? "No services yet" : "No service is running",
    };
  }
  const text = protection.summary;
  if (isCutOff(status) || resources.some((each) => each.protection?.code === "ha.not-running")) {
    return { tone: "bad", text };
  }
  return {
    tone: protection.unprotected > 0 ? "warn" : protection.protected ? "good" : "idle",
    text,
  };
}

function factsOf({ nodes, quorate, ha, armed }: StatusDocument): string {
  const online = nodes.filter(({ state }) => state === "online").length;
  const isArming = nodes.some(({ self, arming }) => self && arming);
  return [
    `${online} of ${counted(nodes.length, "host")} online`,
    quorate ? "quorate" : "no quorum",
    `HA ${ha.mode}`,
    armed ? "watchdog on" : isArming ? "watchdog not on yet" : "no watchdog",
  ].join(" · ");
}
