/** What `drbdsetup events2` prints. */
import assert from "node:assert/strict";
import { comparisonOutcome } from "../../../mod/storage/copies/comparison.ts";
import { DrbdStates } from "../../../mod/storage/copies/drbd_states.ts";

/**
 * Printed by drbd-utils 9.22 with the kernel's DRBD 8.4.11, while a peer left and came back; without the
 * fields that are the same everywhere.
 */
const LEFT = `
exists resource name:data role:Primary suspended:no
exists connection name:data connection:Connected role:Secondary
exists device name:data volume:0 minor:200 disk:UpToDate
exists peer-device name:data volume:0 replication:Established peer-disk:UpToDate
exists -
change peer-device name:data volume:0 replication:Off peer-disk:Outdated
change connection name:data connection:Connecting
`;
const BACK = `
change connection name:data connection:Connected
change connection name:data role:Secondary
change peer-device name:data volume:0 replication:WFBitMapS peer-disk:Consistent
call helper name:data volume:0 minor:200 helper:before-resync-source
response helper name:data volume:0 minor:200 helper:before-resync-source status:0
change peer-device name:data volume:0 replication:SyncSource peer-disk:Inconsistent
`;

/**
 * Printed when two copies connected after each had taken writes alone, and when one of them gave
 * way.
 */
const SPLIT = `
change connection name:data connection:Connected
call helper name:data volume:0 minor:200 helper:initial-split-brain
response helper name:data volume:0 minor:200 helper:initial-split-brain status:0
call helper name:data volume:0 minor:200 helper:split-brain
response helper name:data volume:0 minor:200 helper:split-brain status:0
change connection name:data connection:Disconnecting
change connection name:data connection:StandAlone
destroy peer-device name:data volume:0
destroy connection name:data
`;
const SOLVED = `
create connection name:data connection:StandAlone role:Unknown
create peer-device name:data volume:0 replication:Off peer-disk:DUnknown resync-suspended:no
change connection name:data connection:Unconnected
change connection name:data connection:Connecting
change connection name:data connection:Connected
change peer-device name:data volume:0 replication:WFBitMapS peer-disk:Consistent
`;

function take(states: DrbdStates, text: string): void {
  for (const line of text.trim().split("\n")) states.take(line);
}

Deno.test("DrbdStates follows a peer that leaves and comes back", () => {
  const states = new DrbdStates();
  take(states, LEFT);
  const alone = {
    ...{ minor: 200, isPrimary: true, isFrozen: false, own: "UpToDate" },
    ...{ isStandAlone: false, isSplit: false, isPeerPrimary: false },
  };
  assert.deepEqual(
    states.of("data"),
    { ...alone, isReached: false, isConnected: false, peer: "Outdated" },
  );
  take(states, BACK);
  // The copies are not equal while one of them is being overwritten.
  assert.deepEqual(
    states.of("data"),
    { ...alone, isReached: true, isConnected: false, peer: "Inconsistent" },
  );
  assert.equal(states.named(200), "data");
});

Deno.test("DrbdStates remembers that copies have diverged until they are reconnected", () => {
  const states = new DrbdStates();
  const seen = () => {
    const { isSplit, isStandAlone } = states.of("data") ?? {};
    return { isSplit, isStandAlone };
  };
  take(states, LEFT);
  assert.deepEqual(seen(), { isSplit: false, isStandAlone: false });
  take(states, SPLIT);
  assert.deepEqual(seen(), { isSplit: true, isStandAlone: true });
  take(states, SOLVED);
  assert.deepEqual(seen(), { isSplit: false, isStandAlone: false });
});

Deno.test("DrbdStates forgets disks that are taken down, and ignores unknown events", () => {
  const states = new DrbdStates();
  take(states, LEFT);
  take(states, "\n\nexists -\nchange path name:data local:ipv4:10.0.0.1\nnonsense");
  assert.equal(states.of("data")?.own, "UpToDate");
  take(
    states,
    "destroy peer-device name:data volume:0\ndestroy device name:data volume:0 minor:200",
  );
  assert.deepEqual([states.of("data")?.own, states.of("data")?.minor], ["", null]);
  take(states, "destroy resource name:data");
  assert.equal(states.of("data"), null);
  assert.equal(states.named(200), null);
});

Deno.test("a comparison is complete only if DRBD finished it without losing the connection", () => {
  const to = (state: string) => `change peer-device name:data volume:0 replication:${state}`;
  const exists = "exists peer-device name:data volume:0 replication:Established peer-disk:UpToDate";
  const cases = [
    // On a busy host, the events arrive after `drbdadm verify` has returned.
    [[], "running"],
    [[to("VerifyS")], "running"],
    [[to("VerifyS"), "change peer-device name:data volume:0 resync-suspended:no"], "running"],
    [[to("VerifyS"), to("Established")], "completed"],
    [[to("VerifyS"), to("Off"), to("WFBitMapS"), to("Established")], "interrupted"],
    [[to("VerifyS"), to("Established"), to("Off"), to("Established")], "interrupted"],
    [[to("VerifyS"), "destroy peer-device name:data volume:0"], "interrupted"],
    [[to("VerifyS"), exists], "interrupted"],
    [[exists], "interrupted"],
  ] as const;
  for (const [lines, wanted] of cases) {
    const states = new DrbdStates();
    take(states, [exists, to("VerifyS"), to("Established")].join("\n"));
    const before = states.comparisonsOf("data");
    take(states, lines.join("\n"));
    assert.equal(comparisonOutcome(before, states.comparisonsOf("data")), wanted, lines.join("; "));
  }
});
