/** What a service leaves behind is named, and no bound or mount hides it. */
import assert from "node:assert/strict";
import { listLeftBehind } from "../../../mod/base/requirements/classify.ts";
import { findMentions } from "../../../mod/base/requirements/mentions.ts";
import { hasLogName } from "../../../mod/base/requirements/places.ts";
import { Sightings } from "../../../mod/base/requirements/sightings.ts";
import { readResources } from "../../../mod/ha/mod.ts";
import { Coverage } from "../../../mod/host/linux/footprint/coverage.ts";
import {
  holdsFiles,
  isPidFile,
  keepFilled,
  walkTree,
} from "../../../mod/host/linux/footprint/files.ts";
import { listManagedPaths } from "../../../mod/operations/protect/watch.ts";

Deno.test("a path is found after any number of others", () => {
  const redirects = Array.from({ length: 5000 }, (_, at) => `rewrite /old/${at} /new/${at};\n`);
  assert.ok(findMentions(`${redirects.join("")}alias /srv/a;`).paths.includes("/srv/a"));
});

Deno.test("the places of logs stay the same when the logs are rotated", () => {
  const cases = {
    "/var/log/shop": ["/var/log/shop/a.log", "/var/log/shop/2020/b.log.1"],
    "/var/log/shop.log": ["/var/log/shop.log", "/var/log/shop.log.2.gz"],
    "/var/log/shop-*": ["/var/log/shop-2020-01-31.log", "/var/log/shop-2020-02-01.log"],
    "/opt/shop/logs/*.log": ["/opt/shop/logs/a.log", "/opt/shop/logs/b.log.1"],
  };
  for (const [place, files] of Object.entries(cases)) {
    const sightings = new Sightings();
    assert.equal(sightings.add("/var/log/other/a.log", false), "opens");
    for (const file of files) assert.equal(sightings.add(file, true), "file");
    assert.deepEqual([...sightings.written, ...sightings.read], [place]);
  }
});

Deno.test("outside /var/log, a log counts when it is read, and by itself if it has no home", () => {
  const sightings = new Sightings();
  sightings.add("/srv/queue/log/1.log", false);
  sightings.add("/usr/share/queue/log/1.log", true);
  assert.deepEqual([[...sightings.read], [...sightings.written]], [
    ["/srv/queue/log/1.log"],
    ["/usr/share/queue/log/1.log"],
  ]);
});

Deno.test("a PID file is told by its content", () => {
  const top = Deno.makeTempDirSync();
  try {
    const rows = [
      ["a.pid", "4711\n", true],
      ["a.pid", "", true],
      ["a.pid", "Ann 1970\n", false],
      ["a.pid", "1\n2\n", false],
      ["a.pid", "1".repeat(100), false],
      ["counter", "4711\n", false],
    ] as const;
    for (const [name, text, expected] of rows) {
      Deno.writeTextFileSync(`${top}/${name}`, text);
      assert.equal(isPidFile(`${top}/${name}`), expected, text);
    }
  } finally {
    Deno.removeSync(top, { recursive: true });
  }
});

Deno.test("a harmless directory that is listed does not silence the one around it", () => {
  assert.equal(new Sightings().add("/var/lib/dpkg", false), "file");
});

Deno.test("records are told from logs by their names", () => {
  const logs = ["a.log.2.gz", "log.smbd", "mainlog", "page_log", "a.err", "catalina.out"];
  const records = ["detail-20200202", "ipp.txt", "mysql-bin.000001", "logins.db"];
  assert.deepEqual([...logs, ...records].filter((name) => hasLogName(`/var/log/a/${name}`)), logs);
});

Deno.test("what stays behind includes the waived paths, and is abridged without losing any", () => {
  assert.deepEqual(listLeftBehind(["/var/log/a", "/srv/a/b"], ["/srv/a", "user:*"]), [
    "/srv/a",
    "/var/log/a",
  ]);
  const many = Array.from({ length: 1000 }, (_, at) => `/var/log/${at}`);
  assert.deepEqual(listLeftBehind([...many, "/srv/a"], []), ["/srv/a", "/var/log"]);
});

Deno.test("a search of a tree says where it has stopped", () => {
  const top = Deno.makeTempDirSync();
  try {
    for (const name of ["a", "b"]) Deno.mkdirSync(`${top}/${name}`);
    assert.deepEqual([2, 9].map((count) => walkTree(top, count).next().value.isCut), [true, false]);
    assert.equal(holdsFiles(top), false);
    Deno.mkdirSync(`${top}/a/\ufffd`);
    assert.equal(holdsFiles(top), true);
  } finally {
    Deno.removeSync(top, { recursive: true });
  }
});

Deno.test("a file that is gone after a moment does not fill its directory", async () => {
  const top = Deno.makeTempDirSync();
  try {
    const directories = ["empty", "uploads", "state"].map((name) => `${top}/${name}`);
    for (const path of directories) Deno.mkdirSync(path);
    for (const path of directories.slice(1)) Deno.writeTextFileSync(`${path}/1`, "a");

    const filled = keepFilled(directories);
    Deno.removeSync(`${top}/uploads/1`);
    Deno.renameSync(`${top}/state/1`, `${top}/state/2`);
    assert.deepEqual(await filled, [`${top}/state`]);
  } finally {
    Deno.removeSync(top, { recursive: true });
  }
});

Deno.test("each local file system is watched, moves with a resource, or is a gap", () => {
  const mounts = [
    "/ 8:1 ext4",
    "/tank 0:50 zfs",
    "/var/log 8:2 ext4",
    "/refused 8:3 ext4",
    "/pool 0:51 fuse.mergerfs",
    "/nas 0:52 nfs4",
    "/var/lib/pentad-services/shop 7:0 ext4",
    "/srv/shop/covered 8:4 ext4",
    "/srv/shop 7:0 ext4",
    "/replicated 147:0 ext4",
    "/san 8:16 xfs",
    "/srv/a-b 8:32 xfs",
  ].map((line, id) => {
    const [target = "", device = "", type = ""] = line.split(" ");
    return { id, parent: id === 0 ? -1 : 0, root: "/", target, device, type, source: "none" };
  });
  const watched = new Set<string>();
  const coverage = new Coverage({
    ignoreMount() {},
    watch: (path, change) =>
      change === "remove"
        ? watched.delete(path)
        : path !== "/refused" && watched.add(path).has(path),
  });
  const { resources } = readResources(
    "ocf: san\n\tagent heartbeat:Filesystem\n\tparams device=/dev/sdb directory=/san/\n\n" +
      "systemd: other\n\tunit srv-a\\x2db.mount\n",
  );

  coverage.update(mounts, []);
  coverage.update(mounts, listManagedPaths([...resources.values()]));
  assert.deepEqual([[...watched], coverage.gaps], [["/", "/tank", "/var/log"], [
    "/refused",
    "/pool",
  ]]);

  // A script may import a pool from shared disks, which no observer must keep open.
  const script = readResources("systemd: import\n\tunit import.service\n").resources.values();
  coverage.update(mounts, listManagedPaths([...resources.values(), ...script]));
  assert.ok(watched.has("/") && !watched.has("/tank") && coverage.gaps.includes("/tank"));
});

Deno.test("the path of a mount unit is UTF-8", () => {
  const { resources } = readResources("systemd: a\n\tunit srv-b\\xc3\\xbcro\\x2d1.mount\n");
  assert.deepEqual(listManagedPaths([...resources.values()]), ["/srv/büro-1"]);
});
