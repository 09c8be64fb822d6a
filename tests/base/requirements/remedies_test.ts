/** Which remedies have a command, and how several become one course of action. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  type Account,
  type HostView,
  listShortfalls,
  needContent,
  needPackage,
} from "../../../mod/base/requirements/compare.ts";
import {
  adviseCourse,
  adviseWholeServer,
  mergeRemedies,
  REPEAT_COMMAND,
} from "../../../mod/base/requirements/course.ts";
import { FETCHED_MAX, isFetchablePath } from "../../../mod/base/requirements/fetchable.ts";
import { PROTECT_WHOLE_SERVER, quoteForPasting } from "../../../mod/base/requirements/remedies.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { testSeed } from "../../support/seed.ts";
import { BARE_HOST } from "./bare_host.ts";

const GROUP: Account = { kind: "account", type: "group", name: "red", id: "998", groups: "" };
const USER: Account = {
  ...GROUP,
  type: "user",
  id: "999",
  group: "red",
  home: "/var/lib/red",
  shell: "/bin/false",
};
const LINK: Requirement = { kind: "link", path: "/srv/a", target: "-b" };

function withAccounts(...all: readonly Account[]): Partial<HostView> {
  return {
    findAccount: (type, key) =>
      all.find((each) => each.type === type && [each.name, each.id].includes(key)) ?? null,
  };
}

function needFile(path: string): Requirement {
  return { ...needContent(path), owner: "red:red" };
}

const READY = withAccounts(GROUP, USER);
const NO_COMMAND = /^(?!.*run )./;
const COURSES: Record<string, readonly [readonly Requirement[], Partial<HostView>, RegExp]> = {
  "a bare host": [
    [GROUP, USER, needPackage("a", "1"), needPackage("b", "1")],
    {},
    new RegExp(
      "^run groupadd --force --system --gid 998 red && useradd --system --uid 999 --gid red " +
        "--no-create-home --home-dir /var/lib/red --shell /bin/false red; then run apt-get install a b$",
    ),
  ],
  "another ID": [[USER], withAccounts({ ...USER, id: "7" }), /^WHOLE(?!.*(run|whole))/],
  "a taken ID": [[GROUP, USER], withAccounts({ ...GROUP, name: "blue" }), /^WHOLE(?!.*run)/],
  "another home": [[USER], withAccounts(GROUP, { ...USER, home: "/home/red" }), NO_COMMAND],
  "files and a password": [
    [needFile("/etc/a b"), needFile("/etc/c"), { kind: "password", name: "red", digest: "1" }],
    READY,
    /^run pentad service fetch h1 '\/etc\/a b' \/etc\/c password:red$/,
  ],
  "a file that its host does not hand out": [[needContent("/etc/a")], READY, NO_COMMAND],
  "a file whose owner is missing": [[needFile("/etc/a")], {}, NO_COMMAND],
  "a package from elsewhere": [[needPackage("a")], { isOffered: () => false }, NO_COMMAND],
  "a missing link": [[LINK], { exists: (path) => path === "/srv" }, /^run ln -sT -- -b \/srv\/a$/],
  "a directory in a link's place": [[LINK], { exists: () => true }, NO_COMMAND],
  "a mount": [[{ kind: "mount", path: "/mnt/a", source: "nas:/a" }], {}, NO_COMMAND],
  "a locale": [
    [{ kind: "locale", name: "sv_SE", usedBy: "" }],
    {},
    /^run apt-get install locales-all$/,
  ],
  "the archive of locales": [
    [needFile("/usr/lib/locale/locale-archive")],
    {},
    /generate the locales/,
  ],
  "three commands": [[GROUP, USER, needPackage("a", ""), needFile("/etc/a")], {}, /^WHOLE; or run/],
};

for (const [name, [needs, host, course]] of Object.entries(COURSES)) {
  Deno.test(`the remedy for ${name}`, () => {
    assert.match(
      adviseCourse(listShortfalls(needs, { ...BARE_HOST, ...host }, "h1"), "WHOLE"),
      course,
    );
  });
}

Deno.test("merged commands keep each name as one word, whatever it contains", async () => {
  const name = fc.string({
    unit: fc.constantFrom(..."a '\\$;,\n", " --data ", PROTECT_WHOLE_SERVER),
  });
  const commands = fc.constantFrom(["on b, run pentad service fetch a", " "], [
    "run pentad protect shop",
    " --data ",
  ]);
  const names = fc.uniqueArray(name, { minLength: 1 });
  await fc.assert(
    fc.property(commands, names, ([head, lead], names) => {
      const entries = names.map((each) => lead + quoteForPasting(`/etc/${each}`));
      assert.equal(
        adviseCourse(entries.map((entry) => ({ remedy: head + entry })), "WHOLE"),
        head + entries.join(""),
      );
    }),
    { seed: testSeed() },
  );
});

Deno.test("one repeated protect takes all directories, because a second would drop the first's", () => {
  for (const head of [REPEAT_COMMAND, "on its host, run pentad unprotect a && pentad protect a"]) {
    const findings = ["/a", "/b"].map((path) => ({ remedy: `${head} --config ${path}` }));
    assert.equal(adviseCourse(findings, null), `${head} --config /a --config /b`);
  }
  const findings = ["/a --data /b", "/c"].map((rest) => ({
    remedy: `run pentad protect a --data ${rest}`,
  }));
  assert.equal(adviseCourse(findings, null), "run pentad protect a --data /a --data /b --data /c");
});

Deno.test("no merged command names more files than it takes", () => {
  const findings = Array.from(
    { length: FETCHED_MAX + 1 },
    (_, at) => ({ remedy: `run pentad service fetch a /etc/${at}` }),
  );
  assert.deepEqual(mergeRemedies(findings).map((step) => step.findings.length), [FETCHED_MAX, 1]);
});

Deno.test("the way to a whole server has a command only if that can work", () => {
  const alone = {
    node: "a",
    protectedAs: "shop",
    hasOtherResources: false,
    options: { address: "192.0.2.1/24" },
  };
  assert.match(
    adviseWholeServer(alone),
    /on a, run pentad unprotect shop && pentad protect server:main --address 192.0.2.1\/24$/,
  );
  for (
    const change of [{ hasOtherResources: true }, { options: {} }, {
      options: { address: "192.0.2.1/32" },
    }]
  ) {
    assert.match(adviseWholeServer({ ...alone, ...change }), NO_COMMAND);
  }
});

Deno.test("a host's identity and logins are never fetched", () => {
  const own = `/etc/shadow /etc/shadow- /etc/a/../shadow /etc//shadow /etc/./shadow /etc/machine-id
    /etc/ssh/ssh_host_rsa_key /etc/sudoers.d/a /etc/pam.d/common-auth /etc/pentad/settings.json
    /etc/pve/priv/a /etc/network/interfaces /etc/systemd/system/pentad.service.d/a.conf /root/.bashrc
    /srv/git/.ssh/authorized_keys /usr/bin/su /var/lib/dpkg/status etc/a`.split(/\s+/);
  const shared = ["/etc/ssl/private/shop.key", "/etc/pam.d/dovecot", "/usr/local/bin/dump"];
  assert.deepEqual([...own, ...shared].filter(isFetchablePath), shared);
});
