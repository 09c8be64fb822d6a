/** The state of each core in the status document. Pure. @module */
import { counted } from "../base/text/counted.ts";
import { formatCrc } from "../base/codec/checksum.ts";
import { formerName, nameOf, witnessVotes } from "../base/cluster/cluster.ts";
import { formatMillis } from "../base/time.ts";
import { testsText } from "../storage/mod.ts";
import type { View } from "../streams.ts";
import type { StatusSource } from "./status_source.ts";
import type { Overview, StreamStatus } from "./view.ts";

/** Returns one entry per core. */
export function streamsOf(source: StatusSource, view: View): StreamStatus[] {
  const { members } = source.spec;
  return [
    heartbeatOf(source, view),
    configOf(source, view),
    haOf(source),
    storageOf(source),
    { name: "join", state: "idle", now: counted(members.length, "member") },
  ];
}

function heartbeatOf({ spec, node }: StatusSource, view: View): StreamStatus {
  const online = `${view.online.length}/${spec.members.length}`;
  const twins = node.heartbeat.view().peers.filter(({ twin }) => twin !== null)
    .map((peer) => nameOf(spec, peer.node));
  const isWhole = twins.length === 0 && view.online.length >= spec.members.length;
  return {
    name: "heartbeat",
    state: !view.quorate ? "failed" : isWhole ? "ok" : "degraded",
    now: `online=${online}, votes=${view.present}/${view.expected}, view=${view.epoch}` +
      twins.map((name) => `; ${name} runs twice`).join(""),
  };
}

function configOf(source: StatusSource, view: View): StreamStatus {
  const config = source.node.config.view();
  const writable = source.board.position?.writable === true && view.quorate;
  const isWhole = !config.peers.some((peer) => peer.diverged) &&
    (config.verified?.report.count ?? 0) === 0;
  return {
    name: "config",
    state: config.blocked !== null || !writable ? "failed" : isWhole ? "ok" : "degraded",
    now: config.blocked ??
      `${config.role}, term=${config.term}, index=${config.applied}, ` +
        `crc32=${formatCrc(config.stateCrc)}${differing(source)}`,
  };
}

/** Names the peers whose copy of the configuration differs from the leader's. */
function differing({ spec, node }: StatusSource): string {
  const odd = node.config.view().peers.filter(({ diverged }) => diverged);
  const names = odd.map((peer) => nameOf(spec, peer.node)).join(" and ");
  return names === "" ? "" : `; ${names} ${odd.length > 1 ? "differ" : "differs"}`;
}

function haOf(source: StatusSource): StreamStatus {
  const { spec, node } = source;
  const { resources, guard, mode, faults, out } = node.ha.view();
  const started = resources.filter((each) => each.state === "started");
  const running = started.filter(({ id }) => !guard.paused.includes(id)).length;
  const paused = guard.paused.length === 0 ? "" : `${guard.paused.length} paused, `;
  const isWhole = mode === "armed" && faults.length === 0 && out.length === 0 &&
    !resources.some(({ state }) => state === "error" || state === "fence");
  const held = guard.held
    ? `lease held for ${formatMillis(Math.max(0, guard.until - source.now()))}`
    : guard.suspended
    ? "lease suspended"
    : "lease expired";
  const disarmed = mode === "disarmed"
    ? "DISARMED: nothing is started, moved, fenced or restarted; "
    : "";
  const names = out.map((each) => formerName(spec, each.node, each.name)).join(", ");
  return {
    name: "ha",
    state: !guard.held && !guard.suspended ? "failed" : isWhole ? "ok" : "degraded",
    now: out.length > 0
      ? `nothing will start until ${names} is confirmed dead`
      : `${disarmed}${running}/${resources.length} started, ${paused}${held}`,
  };
}

function storageOf({ spec, node }: StatusSource): StreamStatus {
  const { disks, degraded, witnessHeld, verdict } = node.storage.view();
  const name = "storage";
  if (disks.length === 0) return { name, state: "idle", now: "no shared disk" };
  const ready = disks.filter((disk) => disk.state === "ready").length;
  const tested = testsText(disks.map(({ test }) => test));
  return {
    name,
    state: ready === 0 ? "failed" : degraded.length > 0 ? "degraded" : "ok",
    now: [
      `${ready}/${disks.length} disks ready${witnessHeld ? ", witness vote held" : ""}`,
      ...tested === "" ? [] : [tested],
      ...degraded,
      // If there is a witness, add the prediction of which node would win a tie-break.
      ...spec.witness === null ? [] : [verdict],
    ].join("; "),
  };
}

/** The witness; the field is absent if the cluster has none. */
export function witnessOf({ spec, node }: StatusSource): Pick<Overview, "witness"> {
  const { disks, witnessHeld, witnessReachedBy } = node.storage.view();
  const own = disks.filter(({ role }) => role === "witness");
  // A remote witness that has been absent for a while is not in the spec until it is back. Its
  // kind is unknown if it has never answered. A disk is a witness only while the spec names it.
  const isRemote = own.some(({ kind }) => kind === null || kind === "witness");
  if (spec.witness === null && !isRemote) return {};
  return {
    witness: {
      places: own.map(({ path }) => path),
      votes: witnessVotes(spec),
      held: witnessHeld,
      reached_by: witnessReachedBy.map((id) => nameOf(spec, id)).toSorted(),
    },
  };
}
