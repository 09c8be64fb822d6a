/** One takeover from a host on which nothing but the gate can silence the server and the guest. @module */
import assert from "node:assert/strict";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { promised } from "../../../support/promised.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import type { BootedSite } from "../site.ts";
import type { Frame, Observer } from "./observer.ts";
import { GATED, peerOf, settle } from "./site.ts";

const PIDS = "$(cut -d' ' -f1 /run/pentad/daemon.pid /run/pentad/keeper.pid)";
const KINDS = ["arp", "ipv6", "tcp", "udp"];
/** What the old host must have sent after the cut, for its silence to mean anything. */
const EXPECTED = [
  ...KINDS.map((kind) => `guest ${kind}`),
  "macvlan udp",
  ...KINDS.map((kind) => `server ${kind}`),
];

/** Takes the daemon's descriptor of the watchdog with pidfd_getfd(2), and feeds it. */
const FEED_WATCHDOG = String.raw`my $daemon = $ARGV[0] + 0;
my ($number) = map { /(\d+)$/ } grep { readlink =~ m{^/dev/watchdog} } glob("/proc/$daemon/fd/*") or die;
open(my $device, '>&=', syscall(438, syscall(434, $daemon, 0), $number + 0, 0)) or die $!;
if (my $pid = fork) { print $pid; exit; }
close STDOUT; close STDERR;
while (1) { syswrite($device, 'x'); sleep 1; }`;

/** Gives each gate a deadline that never comes, by BPF_MAP_GET_FD_BY_ID and BPF_MAP_UPDATE_ELEM. */
const OPEN_GATES = String.raw`while (<>) {
  my $map = syscall(321, 14, my $id = pack('L', (split)[1]), 4);
  my ($key, $never) = (pack('L', 0), "\xff" x 8);
  syscall(321, 2, my $update = pack('Lx4PPQ', $map, $key, $never, 0), 32) == 0 or die $!;
}`;

export interface Round {
  readonly signal: "STOP" | "KILL";
  /** The control takes the gates out once the daemon can no longer notice. */
  readonly isControl?: boolean;
}

/** Plays one round, and returns a line for the log. */
export async function playRound(site: BootedSite, observer: Observer, round: Round) {
  const old = await settle(site);
  const heir = peerOf(old);
  await observer.awaitWrites(old);

  const feeder = await site.run(
    old,
    `set -- ${PIDS}; perl -e ${shellWord(FEED_WATCHDOG)} $1; kill -${round.signal} "$@"
    ${round.isControl ? `perl -e ${shellWord(OPEN_GATES)} /run/pentad/gates/*` : ""}`,
  );
  await site.isolate(old);
  const cutAt = Date.now();
  await site.nodes[heir].until("it takes over", ({ resources }) => {
    return resources.every(({ node, state }) => node === heir && state === "started");
  }, BEGIN_SECONDS);
  await observer.awaitWrites(heir);
  const takeovers = readTakeovers(await site.nodes[heir].events(), cutAt);

  // A thawed daemon must not let its instances talk again. After a kill, only a reset frees the disks.
  await site.lab.network.unblock();
  if (round.signal === "STOP") await site.run(old, `kill ${feeder}; kill -CONT ${PIDS}`);
  else await site.cutPower(old).then(() => site.boot(old));
  await settle(site);

  const frames = observer.read(cutAt);
  const [before, after] = [old, heir].map((node) => frames.filter((each) => each.node === node));
  return `${old} ${round.signal}: ${judge(before ?? [], after ?? [], { cutAt, takeovers })}`;
}

/** Returns the time and the proof of the decision to take each of the two resources over. */
export function readTakeovers(events: string, since: number) {
  const lines = events.split("\n").map((line) => ({
    at: Date.parse(line.split(" ")[0] ?? ""),
    line,
  }));
  return GATED.map((id) => {
    const mark = `takeover: ${id.replace(":", "-")},`;
    const [decided, ...later] = lines.filter(({ at, line }) => at >= since && line.includes(mark));
    assert.ok(
      decided !== undefined,
      `the events have no takeover of ${id}:\n${events.slice(-3000)}`,
    );
    return { at: decided.at, proof: /proof=(\w+)/.exec(later[0]?.line ?? "")?.[1] };
  });
}

function judge(
  before: readonly Frame[],
  after: readonly Frame[],
  { cutAt, takeovers }: { cutAt: number; takeovers: ReturnType<typeof readTakeovers> },
): string {
  assert.deepEqual(takeovers.map(({ proof }) => proof), ["gate", "gate"]);
  const name = ({ sender, kind }: Frame) => `${sender} ${kind}`;
  assert.deepEqual(EXPECTED.filter((each) => !before.map(name).includes(each)), []);

  // The decision precedes the start, so this asks for more than silence from the heir's first frame.
  const decidedAt = Math.min(...takeovers.map(({ at }) => at), after[0]?.at ?? Infinity);
  const late = before.filter(({ at }) => at >= decidedAt);
  const kinds = [...new Set(late.map(name))].sort().join(", ");
  promised(
    late.length === 0,
    `the old host sent ${late.length} frames after the takeover: ${kinds}`,
  );

  const numbers = ["server", "guest"].map((sender) => {
    const isOwn = (frame: Frame) => frame.sender === sender && frame.found !== undefined;
    const [confirmed = 0, found = 0] = [
      before.findLast(isOwn)?.confirmed,
      after.find(isOwn)?.found,
    ];
    promised(
      confirmed > 0 && found >= confirmed,
      `the ${sender} confirmed ${confirmed}, and found ${found}`,
    );
    return `${sender} confirmed ${confirmed}, found ${found}`;
  });
  const since = (at = NaN) => `${((at - cutAt) / 1000).toFixed(2)} s`;
  return `last of ${before.length} old frames at ${since(before.at(-1)?.at)}, takeover at ${
    since(decidedAt)
  }, ` +
    `first new frame at ${since(after[0]?.at)}; ${numbers.join("; ")}`;
}
