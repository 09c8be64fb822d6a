/** Proxmox VE's notification secrets and pentad's targets, which both claim one name. */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { warningsOfNotifications } from "../../../mod/explain/notification_warnings.ts";
import { HaState } from "../../../mod/proxmox/ha_files/ha_state.ts";
import { Replica } from "../../../mod/proxmox/ipc/replica.ts";
import { VisibleFiles } from "../../../mod/proxmox/ipc/visible_files.ts";
import { Bench } from "../../config/fuse/bench.ts";
import { System } from "../../config/fuse/system.ts";
import { Host, PVE_8, SECRETS } from "./pve.ts";

const STORED_SECRETS = "priv/pve-notifications.cfg";
const SHOWN_TARGETS = "priv/pentad-notifications.cfg";
const TARGETS = "script: pager\n\tcommand page\n";
const [OLD, NEW] = ["smtp: ops\n\tpassword old\n", "smtp: ops\n\tpassword new\n"];

function makeHost(): Host {
  return new Host(PVE_8, { [SECRETS]: TARGETS, [STORED_SECRETS]: OLD });
}

/** Returns the names that the kernel is told to forget during `change`. */
function listInvalidated({ bench, system }: Host, change: () => unknown): readonly string[] {
  system.stat(SECRETS);
  bench.first.notices.length = 0;
  change();
  const names = bench.first.notices.flatMap((notice) => "name" in notice ? [notice.name] : []);
  return [...new Set(names)].sort();
}

Deno.test("the mount lists each file once, and the former name of the secrets still works", () => {
  const { system } = makeHost();
  const listed = [system.list("priv")].flat().filter((name) => name.endsWith(".cfg"));
  assert.deepEqual(listed.sort(), ["notifications.cfg", "pentad-notifications.cfg"]);
  const texts = [SECRETS, STORED_SECRETS, SHOWN_TARGETS].map((path) => system.cat(path));
  assert.deepEqual(texts, [OLD, OLD, TARGETS]);
});

Deno.test("without secrets, Proxmox VE finds no file, and never pentad's", () => {
  const { system } = new Host(PVE_8, { [SECRETS]: TARGETS });
  assert.equal(system.stat(SECRETS), "ENOENT");
});

Deno.test("no way of writing to Proxmox VE's name reaches pentad's targets", () => {
  const ways: Record<string, readonly [(host: Host) => string, string | null]> = {
    "a save under the lock": [(host) => host.locked(SECRETS, () => host.save(SECRETS, NEW)), NEW],
    "a save without the lock": [(host) => host.save(SECRETS, NEW), NEW],
    "an empty save": [(host) => host.save(SECRETS, ""), ""],
    "a write in place": [({ system }) => system.put(SECRETS, NEW), NEW],
    "a truncation": [({ system }) => system.truncate(SECRETS, 0), ""],
    "a removal": [({ system }) => system.unlink(SECRETS), null],
    "a move away": [({ system }) => system.rename(SECRETS, "priv/saved"), null],
  };
  for (const [name, [write, expected]] of Object.entries(ways)) {
    const host = makeHost();
    assert.equal(write(host), "ok", name);
    assert.deepEqual([host.text(STORED_SECRETS), host.text(SECRETS)], [expected, TARGETS], name);
  }
});

Deno.test("a new file of either name gets the name that older nodes expect", () => {
  const host = new Host(PVE_8);
  assert.equal(host.system.put(SECRETS, NEW), "ok");
  assert.equal(host.save(SHOWN_TARGETS, TARGETS), "ok");
  assert.deepEqual([host.text(STORED_SECRETS), host.text(SECRETS)], [NEW, TARGETS]);
});

Deno.test("the kernel is told of a change under each name that it may have cached", () => {
  const both = ["notifications.cfg", "pve-notifications.cfg"];
  const host = new Host(PVE_8);
  const { system, bench } = host;
  const table = [
    [() => host.write(SECRETS, TARGETS), ["pentad-notifications.cfg"]],
    [() => bench.elsewhere({ op: "remove", path: SECRETS }), ["pentad-notifications.cfg"]],
    [() => host.write(STORED_SECRETS, OLD), both],
    [() => host.save(SECRETS, NEW), both],
    [() => system.unlink(SECRETS), both],
    [() => system.put(STORED_SECRETS, NEW), both],
    [() => system.put("priv/other", NEW), []],
  ] as const;
  for (const [change, names] of table) {
    assert.deepEqual(listInvalidated(host, change), names, String(change));
  }
});

Deno.test("other directories, and hosts that are not adopted, keep their names", () => {
  const host = makeHost();
  assert.equal(host.system.put("notifications.cfg", NEW), "ok");
  assert.equal(host.text("notifications.cfg"), NEW);

  const plain = new Bench(1).first;
  const system = new System(plain);
  assert.deepEqual([system.mkdir("priv"), system.put(SECRETS, TARGETS)], ["ok", "ok"]);
  assert.deepEqual([plain.text(SECRETS), system.stat(SHOWN_TARGETS)], [TARGETS, "ENOENT"]);
});

Deno.test("the IPC has the same secrets, and its counter follows them", () => {
  const replica = new Replica();
  const files = new VisibleFiles(
    replica,
    () => ({ dialect: PVE_8, state: new HaState(), wallMs: 0 }),
  );
  replica.write(SECRETS, encodeText(TARGETS));
  assert.equal(files.read(SECRETS), null);

  const before = files.counters()[SECRETS];
  replica.write(STORED_SECRETS, encodeText(NEW));
  assert.notEqual(files.counters()[SECRETS], before);
  assert.equal(decodeText(files.read(SECRETS) ?? assert.fail()), NEW);
});

Deno.test("the remedy for a bad target names the file that this host's mount has", () => {
  const notification_faults = [{ target: null, why: "line 1" }];
  const [plain] = warningsOfNotifications({ notification_faults });
  const [adopted] = warningsOfNotifications({ notification_faults, serves_proxmox: true });
  assert.match(plain?.fix ?? "", /correct priv\/notifications\.cfg/);
  assert.match(adopted?.fix ?? "", /correct priv\/pentad-notifications\.cfg/);
});
