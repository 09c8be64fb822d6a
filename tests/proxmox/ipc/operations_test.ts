/** The IPC operations, their access rules and their counters, without sockets. */
import assert from "node:assert/strict";
import { concat, encodeText } from "../../../mod/base/codec/bytes.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { PVE_8 } from "../../../mod/proxmox/ha_files/dialect.ts";
import { HaState } from "../../../mod/proxmox/ha_files/ha_state.ts";
import { type Access, accessOf, accessOfSender } from "../../../mod/proxmox/ipc/access.ts";
import { OPERATION, Operations } from "../../../mod/proxmox/ipc/operations.ts";
import { Replica } from "../../../mod/proxmox/ipc/replica.ts";
import * as wire from "../../../mod/proxmox/ipc/wire.ts";
import { StatusService } from "../../../mod/proxmox/status/service.ts";
import { testSeed } from "../../support/seed.ts";
import { helloOf, requestOf } from "./raw_client.ts";

const DECODER = new TextDecoder();
const SEED = testSeed();
const SECRET = "top-secret";
const FILES = {
  "storage.cfg": "dir: local\n",
  "empty": "",
  "private": "public",
  "priv/token.cfg": `root@pam!a ${SECRET}\nann@pve!b other`,
  "priv/notifications.cfg": `smtp: ops\n\tpassword ${SECRET}\n`,
  "nodes/a/priv/key": SECRET,
  "nodes/a/qemu-server/100.conf":
    '#lock: no\nname: w\t"x"\\ \r\nlock: backup\ntags: \n\n[snap]\nlock: snapshot\ntemplate: 1\n',
  "nodes/b/lxc/101.conf": "hostname: db\ntags: a;b",
  "nodes/b/lxc/102.conf.tmp.7": "tags: temporary\n",
};

/** A server without its sockets. */
class Desk implements Disposable {
  readonly replica = new Replica();
  isChangingCluster = false;
  readonly #status = new StatusService({
    post: () => {},
    major: () => 8,
    files: this.replica,
    graphs: { add: () => {}, flush: () => Promise.resolve(), close: () => {} },
  });
  readonly operations = new Operations({
    replica: this.replica,
    status: this.#status,
    viewContext: () => ({ dialect: PVE_8, state: new HaState(), wallMs: 0 }),
    refusesClusterChange: () => this.isChangingCluster,
    startTime: 1,
  });

  constructor(files: Readonly<Record<string, string>> = FILES) {
    for (const [path, text] of Object.entries(files)) this.replica.write(path, encodeText(text));
  }

  ask(operation: number, text = "", access: Access = "root"): string {
    const reply = this.operations.answer({ operation, body: encodeText(text) }, { access, pid: 1 });
    return typeof reply === "string" ? reply : DECODER.decode(reply);
  }

  [Symbol.dispose](): void {
    this.#status.close();
  }
}

function vmid(id: number): string {
  return `${String.fromCharCode(id)}\0\0\0`;
}

const STATUS_KEY = "kv/a".padEnd(256, "\0");
const LOG_LINE = "\x06\x02\x02u\0t\0text\0";

Deno.test("each operation answers as pmxcfs does, and refuses malformed requests", () => {
  using desk = new Desk();
  const { read, property, properties, verifyToken } = OPERATION;
  const cases: readonly (readonly [number, string, string])[] = [
    ...[1, 2, 3, 10].map((operation) => [operation, "x", "EINVAL"] as const),
    ...[-1, 0, 9, 14].map((operation) => [operation, "", "ECHRNG"] as const),
    [read, "storage.cfg\0", "dir: local\n"],
    [read, "/storage.cfg\0", "dir: local\n"],
    [read, "nodes/a/priv/key\0", SECRET],
    [read, "empty\0", ""],
    [read, "nodes\0", "ENOENT"],
    [read, "user.cfg\0", "ENOENT"],
    [read, "storage.cfg", "EINVAL"],
    [read, "", "EINVAL"],
    [property, `${vmid(0)}lock\0`, '{"100":{"lock":"backup"}}'],
    [property, `${vmid(100)}name\0`, JSON.stringify({ 100: { name: 'w\t"x"\\' } })],
    [property, `${vmid(100)}template\0`, "{}"],
    [property, `${vmid(99)}lock\0`, "EINVAL"],
    [property, `${vmid(102)}tags\0`, "ENOENT"],
    [property, "\0\0", "EINVAL"],
    [properties, `${vmid(0)}\x02lock\0tags\0`, '{"100":{"lock":"backup"},"101":{"tags":"a;b"}}'],
    [properties, `${vmid(101)}\x02hostname\0tags\0`, '{"101":{"hostname":"db","tags":"a;b"}}'],
    [properties, `${vmid(0)}\x00`, "EINVAL"],
    [properties, `${vmid(0)}\x01lock\0tags\0`, "EINVAL"],
    [properties, `${vmid(0)}\x03lock\0tags\0`, "EINVAL"],
    [properties, `${vmid(0)}\x01#lock\0`, "EINVAL"],
    [verifyToken, `root@pam!a ${SECRET}\0`, ""],
    [verifyToken, "ann@pve!b other\0", ""],
    [verifyToken, "root@pam!a top\0", "ENOENT"],
    [verifyToken, "root@pam!a top-secreT\0", "ENOENT"],
    [verifyToken, `${SECRET}\0`, "ENOENT"],
    [verifyToken, `${FILES["priv/token.cfg"]}\0`, "EINVAL"],
    [verifyToken, "ann@pve!b other\0x\0", "EINVAL"],
    [verifyToken, "\0", "EINVAL"],
    [OPERATION.setStatus, `${STATUS_KEY}value`, ""],
    [OPERATION.getStatus, STATUS_KEY.padEnd(512, "\0"), "value"],
    [OPERATION.log, LOG_LINE, ""],
  ];
  for (const [operation, body, wanted] of cases) {
    assert.equal(desk.ask(operation, body), wanted, JSON.stringify([operation, body]));
  }
});

Deno.test("a reader changes nothing and reads nothing private, however the path is spelled", () => {
  using desk = new Desk();
  const read = (path: string) => desk.ask(OPERATION.read, `${path}\0`, "reader");
  const refused = [
    "priv",
    "priv/missing",
    "priv/token.cfg",
    "priv/notifications.cfg",
    "/priv/token.cfg",
    "//priv//token.cfg/",
    "./priv/./token.cfg",
    "\uFEFFpriv/token.cfg",
    "nodes/../priv/token.cfg",
    "nodes/a/priv/key",
    "/nodes//a/./priv/key",
  ];
  for (const path of refused) assert.equal(read(path), "EPERM", path);
  const absent = ["ha/../priv/token.cfg", "local/priv/key", "PRIV/token.cfg", "priv\\token.cfg"];
  for (const path of absent) assert.equal(read(path), "ENOENT", path);
  assert.equal(read("storage.cfg\0/../priv/token.cfg"), "EINVAL");
  assert.equal(read("private"), "public");
  assert.equal(desk.ask(OPERATION.verifyToken, "ann@pve!b other\0", "reader"), "");
  assert.equal(desk.ask(OPERATION.setStatus, `${STATUS_KEY}value`, "reader"), "EPERM");
  assert.equal(desk.ask(OPERATION.log, LOG_LINE, "reader"), "EPERM");
});

Deno.test("access follows from user and group, and a datagram has no more than its connection", () => {
  const who = (uid: number, gid: number, pid = uid + 1) => ({ uid, gid, pid });
  const [root, web] = [who(0, 0), who(33, 33)];
  assert.deepEqual(
    [root, web, who(0, 33), who(1000, 33), who(0, 5), who(1000, 0)].map((each) =>
      accessOf(each, 33)
    ),
    ["root", "reader", "reader", "reader", null, null],
  );
  assert.deepEqual([root, web].map((each) => accessOf(each, null)), ["root", null]);
  const cases = [
    [root, root, "root"],
    [who(33, 33, root.pid), root, "reader"],
    [who(0, 0, web.pid), web, "reader"],
    [who(1000, 1000, root.pid), root, null],
    [web, root, null],
    [who(33, 33, 0), who(0, 0, 0), null],
  ] as const;
  for (const [sender, owner, wanted] of cases) {
    assert.equal(accessOfSender(sender, owner, 33), wanted, JSON.stringify([sender, owner]));
  }
});

Deno.test("a client that caches by the counters never uses old content", () => {
  const prng = new Prng(SEED);
  using desk = new Desk({});
  const guests = ["nodes/a/qemu-server/100.conf", "nodes/b/qemu-server/100.conf"];
  const others = ["user.cfg", "sdn/route-maps.cfg", "ha/resources.cfg", "ha/groups.cfg"];
  const paths = [...guests, ...others, "ha/rules.cfg", "datacenter.cfg"];
  const cache = new Map<string, { counter: number | undefined; text: string }>();
  let list: { version: number; ids?: Record<string, { version: number }> } = { version: 0 };
  let hits = 0;
  for (let step = 0; step < 2000; step++) {
    const path = prng.pick(paths) ?? "";
    if (prng.chance(0.01)) desk.replica.clear();
    else if (prng.chance(0.3)) {
      // A VMID is unique, so this is a rename; its two changes may come in either order.
      const gone = guests.includes(path) ? guests.filter((each) => each !== path) : [];
      const text = path === "ha/resources.cfg" ? `vm: ${100 + step}\n` : `tags: t${step}\n`;
      const writes = [path, ...gone];
      for (const each of prng.chance(0.5) ? writes : writes.toReversed()) {
        desk.replica.write(each, each === path && prng.chance(0.8) ? encodeText(text) : null);
      }
    }
    const versions = JSON.parse(desk.ask(OPERATION.versions));
    if (versions.vmlist !== list.version) list = JSON.parse(desk.ask(OPERATION.guests));
    const counter = guests.includes(path) ? list.ids?.[100]?.version : versions[path];
    using fresh = new Desk({});
    for (const each of paths) fresh.replica.write(each, desk.replica.read(each));
    const text = fresh.ask(OPERATION.read, `${path}\0`);
    assert.equal(desk.ask(OPERATION.read, `${path}\0`), text);
    if (counter && cache.get(path)?.counter === counter) {
      assert.equal(cache.get(path)?.text, text, `${path}, seed ${SEED}`);
      hits++;
    }
    cache.set(path, { counter, text });
    const tags = `${vmid(0)}tags\0`;
    assert.equal(desk.ask(OPERATION.property, tags), fresh.ask(OPERATION.property, tags));
  }
  assert.ok(hits > 300, `only ${hits} reads could use the cache`);
  assert.equal(JSON.parse(desk.ask(OPERATION.versions))["ha/manager_status"], undefined);
});

function mutated(prng: Prng, sample: Uint8Array): Uint8Array {
  const at = prng.between(0, sample.length);
  const pieces = ["\0", "/", "../", "./", "\n", "priv/", "\uFEFF", "\0".repeat(300)];
  const piece = prng.chance(0.5)
    ? encodeText(prng.pick(pieces) ?? "")
    : prng.bytes(prng.between(0, 6));
  const rest = prng.chance(0.1) ? sample.length : at + prng.between(0, 4);
  const bytes = concat(sample.subarray(0, at), piece, sample.subarray(rest));
  return prng.chance(0.5) ? mutated(prng, bytes) : bytes;
}

Deno.test("fuzzing: no request throws, overruns the client's buffer or shows a reader a secret", () => {
  const prng = new Prng(SEED);
  using desk = new Desk({ ...FILES, large: "x".repeat(wire.WELCOME_BYTES) });
  const samples = [
    ...[1, 2, 3, 10].map((operation) => requestOf(operation)),
    ...[...Object.keys(FILES), "large"].map((path) => requestOf(6, `${path}\0`)),
    requestOf(4, `${STATUS_KEY}value`),
    requestOf(4, `${"rrd/pve2.3-vm/100".padEnd(256, "\0")}1:a:running:0:1:2\0`),
    requestOf(5, STATUS_KEY.padEnd(512, "\0")),
    requestOf(7, LOG_LINE),
    requestOf(8, "\0".repeat(17)),
    requestOf(11, `${vmid(100)}lock\0`),
    requestOf(12, "ann@pve!b other\0"),
    requestOf(13, `${vmid(0)}\x02lock\0tags\0`),
  ];
  const buffer = new Uint8Array(wire.WELCOME_BYTES);
  const outcomes = new Set<string>();
  for (let round = 0; round < 30_000; round++) {
    const datagram = mutated(prng, prng.pick(samples) ?? buffer);
    if (datagram.length >= wire.REQUEST_HEADER_BYTES && prng.chance(0.9)) {
      wire.fieldsOf(datagram).setInt32(8, datagram.length, true);
      if (prng.chance(0.2)) wire.fieldsOf(datagram).setInt32(0, prng.between(0, 14), true);
    }
    const access = prng.chance(0.5) ? "root" : "reader";
    const request = wire.parseRequest(datagram);
    const reply = typeof request === "string"
      ? request
      : desk.operations.answer(request, { access, pid: 1 });
    outcomes.add(typeof reply === "string" ? reply : "ok");
    const sent = wire.encodeReply(buffer, wire.operationOf(datagram), reply);
    assert.equal(wire.fieldsOf(sent).getInt32(8, true), sent.length);
    assert.ok(access === "root" || !DECODER.decode(sent).includes(SECRET), `seed ${SEED}`);
    const limit = wire.parseHello(mutated(prng, helloOf())) ?? wire.WELCOME_BYTES;
    assert.ok(limit >= wire.WELCOME_BYTES && limit <= wire.MESSAGE_BYTES_MAX);
  }
  for (const each of ["ok", "EINVAL", "ENOENT", "EPERM", "ECHRNG"]) assert.ok(outcomes.has(each));
});

Deno.test("only a process that changes the cluster reads a refusal, which it cannot have cached", () => {
  using desk = new Desk({ ...FILES, "corosync.conf": "totem {\n}\n" });
  assert.equal(desk.ask(OPERATION.read, "corosync.conf\0"), "totem {\n}\n");
  desk.isChangingCluster = true;
  assert.match(desk.ask(OPERATION.read, "corosync.conf\0"), /^[^\s#]+pentad_deploy[^\s#]+[^:]$/);
  assert.equal(desk.ask(OPERATION.read, "storage.cfg\0"), FILES["storage.cfg"]);
  assert.equal(JSON.parse(desk.ask(OPERATION.versions))["corosync.conf"], undefined);
});
