/** The rules by which a service's footprint is accounted for. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  classifyPath,
  judgeHostName,
  type Subject,
  type UsedPath,
} from "../../../mod/base/requirements/classify.ts";
import {
  type Account,
  describeNeeds,
  type HostView,
  listShortfalls,
  needAccount,
  needContent,
  needPackage,
} from "../../../mod/base/requirements/compare.ts";
import { findMentions } from "../../../mod/base/requirements/mentions.ts";
import { findHome, isWithin, stripFileName } from "../../../mod/base/requirements/places.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { Sightings, SIGHTINGS_MAX } from "../../../mod/base/requirements/sightings.ts";
import { mustBeMountable } from "../../../mod/operations/protect/directories.ts";
import { BARE_HOST } from "./bare_host.ts";

Deno.test("a home is the outermost directory that could move", () => {
  const cases = {
    "/var/lib/shop/orders": "/var/lib/shop",
    "/var/lib/private/shop": "/var/lib/private/shop",
    "/home/alice/.local/share/shop/a": "/home/alice/.local/share/shop",
    "/usr/local/etc/shop": "/usr/local/etc/shop",
    "/var/www/blog/a": "/var/www/blog",
    "/data/shop/a": "/data/shop",
    "/data": null,
    "/var/lib/dpkg/info": null,
    "/home/alice": null,
    "/home/alice/.ssh": null,
    "/etc/ssl/private": null,
    "/usr/share/shop": null,
    "/srv/100%": null,
  };
  for (const [path, home] of Object.entries(cases)) {
    assert.equal(findHome(path, ["/var/www/html", "/data/"]), home, path);
  }
});

Deno.test("protect accepts every home, and none has a barrier inside", async () => {
  const names = "etc var lib usr local bin opt root .ssh pentad ssh cache dpkg boot a".split(" ");
  const paths = fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 4 }).map((all) =>
    `/${all.join("/")}`
  );
  await fc.assert(
    fc.property(paths, paths, (path, barrier) => {
      const home = findHome(path, [barrier]);
      if (home === null) return;
      mustBeMountable(home);
      assert.ok(isWithin(path, home) && !barrier.startsWith(`${home}/`));
    }),
    { numRuns: 2000 },
  );
});

Deno.test("paths and local ports are found in any syntax, but not in comments", () => {
  const cases = {
    "root /var/www/html;": ["/var/www/html"],
    "\ufeff[a]\r\n\tPath = /srv/our office\r\n": ["/srv/our", "/srv/our office"],
    'file "/var/lib/a b/db"; // x': ["/var/lib/a", "/var/lib/a b/db"],
    "maps = hash:/etc/aliases, unix:/run/a.sock": ["/etc/aliases", "/run/a.sock"],
    "url: sqlite:////opt/a/b.db": ["/opt/a/b.db"],
    "include /etc/a/conf.d/*.conf": ["/etc/a/conf.d"],
    '{"title": "no #1", "dir": "\\/srv\\/a"}': ["/srv/a"],
    "<dir>/srv/a</dir>": ["/srv/a"],
    "serve -d/srv/a": ["/srv/a"],
    "UserDir public_html": ["~/public_html"],
    [`${"x ".repeat(5000)}/srv/a`]: ["/srv/a"],
    "box %{home}/mail": ["~/mail"],
    "# /a\n; /b\n// /c\nx 1 # /d\n</Directory>\nhttp://example.org/e 10.0.0.0/8 $base/f": [],
  };
  for (const [text, paths] of Object.entries(cases)) {
    assert.deepEqual(findMentions(text).paths, paths, text);
  }
  assert.deepEqual(findMentions("pass http://LocalHost:3000/; to [::1]:25 or 10.0.0.1:80").ports, [
    "3000",
    "25",
  ]);
});

const SUBJECT: Subject = {
  name: "shop",
  units: ["shop.service"],
  partners: [],
  directories: [{ path: "/srv/shop", role: "data" }],
  foreign: { "/srv/wiki": "wiki" },
  foreignUnits: {},
  root: "/var/lib/pentad-services/shop",
  address: null,
  needs: [],
  waived: ["/var/cache/shop"],
  ownPackages: ["shop"],
};
const FOLDER = { type: "directory" } as const;
const OTHERS = { homePackages: ["other"] };

/** The use, the path, what is required or advised, what protect takes in, and further facts. */
const DISPOSITIONS:
  readonly (readonly [UsedPath["use"], string, string, string, Partial<UsedPath>?])[] = [
    ["writes", "/srv/shop/a", "", ""],
    ["writes", "/var/log/shop/a", "", ""],
    ["writes", "/opt/shop/logs/a.log", "run pentad protect shop", "/opt/shop"],
    ["writes", "/opt/shop/logs", "run pentad protect shop", "/opt/shop", FOLDER],
    ["writes", "/opt/shop/patients.pid", "run pentad protect shop", "/opt/shop"],
    ["writes", "/usr/local/var/shop/a.cache", "run pentad protect shop", "/usr/local/var/shop"],
    ["reads", "/usr/lib/x86_64-linux-gnu/gconv/gconv-modules.cache", "", ""],
    ["writes", "/opt/shop/db/000003.log", "run pentad protect shop", "/opt/shop"],
    ["writes", "/var/cache/shop/a", "run pentad protect shop", ""],
    ["writes", "/var/spool/other/a", "run pentad protect shop --data /var/spool/other", "", OTHERS],
    ["writes", "/var/lib/misc/a", "run pentad protect shop", "/var/lib/misc", OTHERS],
    [
      "writes",
      "/etc/shop.state",
      "give its files a directory of their own, then run pentad protect shop",
      "",
    ],
    ["reads", "/srv/wiki/a", "run pentad unprotect shop && pentad protect wiki shop.service", ""],
    ["reads", "/etc/hosts", "", ""],
    ["reads", "/etc/network/interfaces", "", ""],
    ["reads", "/etc/other/key", "content", "", OTHERS],
    ["reads", "/etc/mime.types", "content", "", { packages: ["media-types"] }],
    ["reads", "/usr/lib/shop/a.so", "package", "", { packages: ["shop-a"] }],
    ["reads", "/usr/lib/shop/own.so", "content", ""],
    ["reads", "/opt/jdk", "content", "", FOLDER],
    ["reads", "/srv/linked", "run pentad protect shop --data /srv/linked", "", {
      ...FOLDER,
      untrustedLink: "/a",
    }],
    ["names", "/srv/linked", "run pentad protect shop --data /srv/linked", "", {
      ...FOLDER,
      untrustedLink: "/a",
    }],
    ["writes", "/home/ann/a", "run pentad protect shop --config /home/ann", ""],
    ["writes", "/var/tmp/shop/a", "run pentad protect shop", "/var/tmp/shop"],
    ["writes", "/var/spool/shop", "file", "", { ...FOLDER, isEmpty: true }],
    ["writes", "/var/cache/till", "", "", { ...FOLDER, isEmpty: true }],
    ["may use", "/etc/till/secrets", "content", ""],
    ["may use", "/srv/office", "", "", FOLDER],
    ["reads", "/mnt/nas/a", "mount", "", { remote: { path: "/mnt/nas", source: "nas:/" } }],
    ["names", "/etc/till/a.conf", "content", "/etc/till"],
    ["names", "/srv/office", "run pentad protect shop", "/srv/office", FOLDER],
    ["names", "/srv", "", "", FOLDER],
    ["names", "/var/lib/other", "", "", { ...FOLDER, ...OTHERS }],
    ["names", "/opt/jdk", "content", "", { ...FOLDER, isSoftware: true }],
  ];

Deno.test("each path moves, is harmless, must be equal, or is reported", () => {
  for (const [use, path, required, taken, more] of DISPOSITIONS) {
    const home = findHome(more?.type === "directory" ? path : stripFileName(path), []);
    const usual = {
      type: "file",
      packages: [],
      homePackages: [],
      isSoftware: false,
      remote: null,
    } as const;
    const { need, candidate } = classifyPath({ ...usual, use, path, home, ...more }, SUBJECT);
    const found = need?.kind === "unreplicated" ? need.remedy : need?.kind ?? "";
    assert.deepEqual([found, candidate?.path ?? ""], [required, taken], `${use} ${path}`);
  }
});

Deno.test("sightings take no more memory for more files, and say when they are full", () => {
  const sightings = new Sightings();
  for (let at = 0; at < 10_000; at++) {
    sightings.add(`/srv/site/${at}/index.html`, false);
    sightings.add(`/var/spool/shop/${at}/job`, true);
  }
  assert.deepEqual([...sightings.read, ...sightings.written, sightings.isFull], [
    "/srv/site",
    "/var/spool/shop",
    false,
  ]);
  for (let at = 0; at < SIGHTINGS_MAX; at++) sightings.add(`/srv/${at}/a`, true);
  assert.deepEqual([sightings.read.size + sightings.written.size, sightings.isFull], [
    SIGHTINGS_MAX,
    true,
  ]);
});

const ALICE: Account = {
  kind: "account",
  type: "user",
  name: "alice",
  id: "1500",
  groups: "staff",
  group: "users",
  home: "/home/alice",
  shell: "/bin/sh",
};
const SOURCE: HostView = {
  ...BARE_HOST,
  digestFile: () => "one",
  digestPassword: () => "one",
  findVersion: () => "1",
  findAccount: (_, wanted) => ["alice", "1500"].includes(wanted) ? ALICE : null,
  listDropIns: () => ["/etc/systemd/system/a.service.d/a b.conf"],
};
const UNIT: Requirement = { kind: "unit", name: "a.service", dropIns: "" };
const PASSWORD: Requirement = { kind: "password", name: "alice", digest: "" };

const DIFFERENCES: readonly (readonly [Requirement, Partial<HostView>, RegExp])[] = [
  [needContent("/etc/a $b"), { digestFile: () => "two" }, /^provide it as on h1/],
  [needPackage("a"), { findVersion: () => "2" }, /^minor: install the version that h1 has/],
  [needPackage("a", ""), { findVersion: () => "2" }, /^$/],
  [needPackage("a", ""), BARE_HOST, /^run apt-get install a$/],
  [
    needAccount("user", "1500"),
    BARE_HOST,
    / useradd --uid 1500 --gid users .* --groups staff alice$/,
  ],
  [needAccount("user", "alice", ""), { findAccount: () => ({ ...ALICE, id: "7" }) }, /^$/],
  [
    needAccount("user", "alice"),
    { findAccount: () => ({ ...ALICE, groups: "" }) },
    /--groups staff alice$/,
  ],
  [PASSWORD, BARE_HOST, /^run pentad service fetch h1 password:alice$/],
  [PASSWORD, { digestPassword: () => "two" }, /^minor: /],
  [UNIT, { listDropIns: () => ["/etc/systemd/system/a.service.d/c.conf"] }, /c\.conf\.disabled /],
  [{ kind: "port", name: "tcp/*:80" }, { isPortTaken: () => true }, /^stop that program/],
];

Deno.test("a host meets its own requirements, and each difference has a remedy", () => {
  for (const [need, change, remedy] of DIFFERENCES) {
    const requirements = describeNeeds([need], SOURCE);
    assert.deepEqual([requirements.length, listShortfalls(requirements, SOURCE, "h1")], [1, []]);
    const found = listShortfalls(requirements, { ...SOURCE, ...change }, "h1");
    assert.match(
      found.map((each) => `${each.isMinor ? "minor: " : ""}${each.remedy}`).join(),
      remedy,
    );
  }
});

Deno.test("data under the host's name would not be found by another host", () => {
  const outline = { ...SUBJECT, directories: [{ path: "/srv/q", role: "data" } as const] };
  const paths = ["/srv/q/queue@db/log", "/srv/q/db/log", "/srv/q/new/17_db", "/run/queue@db/log"];
  assert.deepEqual(paths.map((path) => judgeHostName([path], "db", outline).length), [1, 0, 0, 0]);
});
