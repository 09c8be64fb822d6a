/** The answer to "is my service safe?". It is the daemon's, and is shown only while it is live. @module */
import { counted } from "../../../base/text/counted.ts";
import type { StatusDocument } from "../../../node/view.ts";
import { isCutOff, useConsole } from "../shell/context.ts";
import { Icon } from "../ui/icon.tsx";
import type { Shown } from "../ui/states.ts";

export function Verdict() {
  const { status, isLive } = useConsole();
  const verdict = verdictOf(status);
  const { tone, text } = isLive
    ? verdict
    : { tone: "warn", text: "The state of the services is unknown" } as const;
  return (
    <div class={`verdict ${tone}`}>
      <Icon tone={tone} />
      <div>
        <h1 aria-live="polite">{text}</h1>
        <p>{isLive ? factsOf(status) : `Before the connection was lost: ${verdict.text}`}</p>
      </div>
    </div>
  );
}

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
