/** Says on every screen whether what it shows can be trusted. @module */
import { ageOf, useClocked } from "../api/clock.ts";
import type { LiveStatus } from "../api/live_status.ts";
import { durationText } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { isCutOff } from "./context.ts";

export function ConnectionState({ live: { last, isLive } }: { readonly live: LiveStatus }) {
  if (last === null || !isLive) {
    return (
      <p class="connection bad">
        <Icon tone="bad" />Not live
      </p>
    );
  }
  const name = last.status.node?.name ?? "this host";
  const tone = isCutOff(last.status) ? "warn" : "good";
  return (
    <p class={`connection ${tone}`}>
      <Icon tone={tone} />
      <span>{tone === "good" ? `Live from ${name}` : `No quorum on ${name}`}</span>
    </p>
  );
}

export function ConnectionBanner({ live }: { readonly live: LiveStatus }) {
  const { last, problem, isLive } = live;
  if (!isLive) return last === null && problem === null ? null : <NotLive live={live} />;
  if (last === null || !isCutOff(last.status)) return null;
  const { node, votes } = last.status;
  return (
    <div class="banner warn">
      <Icon tone="warn" />
      <p role="alert">
        <strong>{node?.name} has no quorum</strong> ({votes.present} of {votes.expected} votes,{" "}
        {votes.needed}{" "}
        needed). It accepts no change, and what it shows of other hosts may be out of date.
      </p>
    </div>
  );
}

function NotLive({ live: { last, problem } }: { readonly live: LiveStatus }) {
  const age = useClocked(() => last === null ? null : durationText(ageOf(last.askedAt) / 1000));
  return (
    <div class="banner bad">
      <Icon tone="bad" />
      <p>
        <strong role="alert">Not live.</strong>{" "}
        {age !== null && `This is what ${last?.status.node?.name ?? "the host"} said ${age} ago. `}
        {problem !== null && `The last request failed: ${problem.why}. `}
        Reconnecting…
      </p>
    </div>
  );
}
