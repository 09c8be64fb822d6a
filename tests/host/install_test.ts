/** An upgrade on the root file system, in a mount namespace with a fake service manager. */
import assert from "node:assert/strict";
import { FORMATS } from "../../mod/base/text/formats.ts";

const MAIN = new URL("../../main.ts", import.meta.url).pathname;
const DENO = `${Deno.execPath()} run -A --quiet --no-check ${MAIN}`;
const skip = Deno.uid() !== 0;
if (skip) console.log("skipped  upgrades on the root file system: not root");

/** Directories that the namespace has its own copy of, so that this host is not changed. */
const OWN = [
  ...["/run", "/opt", "/usr/local/bin", "/etc/systemd", "/etc/pentad", "/var/lib/pentad"],
  ...["/usr/share/bash-completion", "/usr/local/share"],
];

function program(version: string, unit?: string, formats = FORMATS): string {
  const said = JSON.stringify({ schema: "pentad.version/1", version, formats, unit });
  return `#!/bin/sh\ncat <<'END'\n${said}\nEND\n`;
}

/** Runs shell commands with a private root file system and service manager. */
async function onRoot(
  folder: string,
  manager: string,
  commands: readonly string[],
): Promise<{ readonly code: number; readonly said: string; readonly complaint: string }> {
  Deno.mkdirSync(`${folder}/bin`);
  Deno.writeTextFileSync(`${folder}/bin/systemctl`, manager, { mode: 0o755 });
  const script = [
    // A mount point must exist; those created here are removed afterwards.
    ...OWN.map((path) => `mount -t tmpfs tmpfs ${path}`),
    "mkdir -p /run/systemd/system",
    ...commands,
  ].join(" && ");
  const made = OWN.filter((path) => make(path));
  const { stdout, stderr, code } = await new Deno.Command("unshare", {
    args: ["--mount", "--propagation", "private", "sh", "-c", script],
    env: { PATH: `${folder}/bin:/usr/bin:/bin:/usr/sbin:/sbin`, NO_COLOR: "1" },
    stdin: "null",
  }).output();
  for (const path of made.reverse()) Deno.removeSync(path);
  const [said = "", complaint = ""] = [stdout, stderr].map((bytes) =>
    new TextDecoder().decode(bytes).trim()
  );
  return { code, said, complaint };
}

// 0: the new version starts, but is not healthy; 1: it does not start at all.
for (const ends of [0, 1]) {
  Deno.test({
    name: `a failed upgrade is rolled back when the restart exits with ${ends}`,
    ignore: skip,
    fn: async () => {
      const folder = Deno.makeTempDirSync({ prefix: "pentad-install-" });
      try {
        for (const version of ["1.0.0", "1.1.0"]) {
          Deno.writeTextFileSync(`${folder}/${version}`, program(version), { mode: 0o755 });
        }
        const log = `${folder}/log`;
        const manager = `#!/bin/sh\necho "$@" >> ${log}\n[ "$1" != restart ] || exit ${ends}\n`;
        const upgrade = `if ${DENO} --wait 1 upgrade ${folder}/1.1.0; then exit 9; fi`;
        const { code, said, complaint } = await onRoot(folder, manager, [
          "mkdir -p /opt/pentad/1.0.0",
          `cp ${folder}/1.0.0 /opt/pentad/1.0.0/pentad`,
          "ln -s /opt/pentad/1.0.0/pentad /usr/local/bin/pentad",
          upgrade,
          "readlink /usr/local/bin/pentad",
          "ls /opt/pentad",
          "ln -s /opt/pentad/0.9.0/pentad /opt/pentad/previous",
          upgrade,
          "readlink /opt/pentad/previous",
        ]);
        assert.equal(code, 0, complaint);
        // The announcement of an upgrade must be gone, and no later rollback may lead to 1.1.0.
        assert.deepEqual(said.split("\n"), [
          "/opt/pentad/1.0.0/pentad",
          ...["1.0.0", "1.1.0"],
          "/opt/pentad/0.9.0/pentad",
        ]);
        assert.ok(complaint.includes("install.unhealthy"), complaint);
        const asked = Deno.readTextFileSync(log).trim().split("\n");
        const restarts = asked.filter((line) => line === "restart pentad.service");
        assert.equal(restarts.length, 4, "one for each change of the version");
      } finally {
        Deno.removeSync(folder, { recursive: true });
      }
    },
  });
}

Deno.test({
  name: "install reports when systemd does not start the installed service",
  ignore: skip,
  fn: async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-install-" });
    try {
      Deno.writeTextFileSync(`${folder}/pentad`, program("1.0.0"), { mode: 0o755 });
      const manager = "#!/bin/sh\n[ $1 != enable ] || { echo no such luck >&2; exit 1; }\n";
      const { code, said, complaint } = await onRoot(folder, manager, [
        `export PENTAD_FILE=${folder}/pentad`,
        `if ${DENO} install --name nodeA --address 192.0.2.1 >/dev/null; then exit 9; fi`,
        "readlink /usr/local/bin/pentad",
      ]);
      assert.equal(code, 0, complaint);
      assert.equal(said, "/opt/pentad/1.0.0/pentad");
      assert.match(complaint, /systemctl enable --now: no such luck/);
      assert.ok(complaint.includes(`code   ${"install.not-started"}`), complaint);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
});

Deno.test({
  name: "install refuses a version with different formats, but only on a cluster member",
  ignore: skip,
  fn: async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-install-" });
    try {
      const newer = program("1.1.0", undefined, { ...FORMATS, database: FORMATS.database + 1 });
      Deno.writeTextFileSync(`${folder}/1.0.0`, program("1.0.0"), { mode: 0o755 });
      Deno.writeTextFileSync(`${folder}/1.1.0`, newer, { mode: 0o755 });
      const install = `${DENO} install --name nodeA --address 192.0.2.1 >/dev/null`;
      const { code, said, complaint } = await onRoot(folder, "#!/bin/sh\n", [
        `export PENTAD_FILE=${folder}/1.0.0`,
        "mkdir -p /opt/pentad/1.1.0",
        `cp ${folder}/1.1.0 /opt/pentad/1.1.0/pentad`,
        "ln -s /opt/pentad/1.1.0/pentad /usr/local/bin/pentad",
        "echo '{}' > /var/lib/pentad/node.json",
        `if ${install}; then exit 9; fi`,
        "readlink /usr/local/bin/pentad",
        "rm /var/lib/pentad/node.json",
        install,
        "readlink /usr/local/bin/pentad",
      ]);
      assert.equal(code, 0, complaint);
      assert.deepEqual(said.split("\n"), [
        "/opt/pentad/1.1.0/pentad",
        "/opt/pentad/1.0.0/pentad",
      ]);
      assert.ok(complaint.includes("install.format"), complaint);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
});

/** Creates a directory; returns false if it already exists. */
function make(path: string): boolean {
  try {
    Deno.mkdirSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) return false;
    throw error;
  }
}

Deno.test({
  name: "an upgrade updates the unit before restarting, but only if one is installed",
  ignore: skip,
  fn: async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-install-" });
    try {
      const unit = (after: string) =>
        `[Unit]\nAfter=${after}\n[Service]\nExecStart=/usr/local/bin/pentad daemon\n`;
      Deno.writeTextFileSync(`${folder}/1.0.0`, program("1.0.0", unit("old")), { mode: 0o755 });
      Deno.writeTextFileSync(`${folder}/1.1.0`, program("1.1.0", unit("new")), { mode: 0o755 });
      Deno.writeTextFileSync(`${folder}/unit`, unit("old"));
      const path = "/etc/systemd/system/pentad.service";
      const manager =
        `#!/bin/sh\n[ "$1" != restart ] || grep -hs ^After ${path} >>${folder}/seen\n`;
      const { code, said, complaint } = await onRoot(folder, manager, [
        "mkdir -p /opt/pentad/1.0.0 /etc/systemd/system",
        `cp ${folder}/1.0.0 /opt/pentad/1.0.0/pentad`,
        "ln -s /opt/pentad/1.0.0/pentad /usr/local/bin/pentad",
        `{ ${DENO} --wait 1 upgrade ${folder}/1.1.0 || true; }`,
        `{ test ! -e ${path} && echo none; }`,
        `cp ${folder}/unit ${path}`,
        `{ ${DENO} --wait 1 upgrade ${folder}/1.1.0 || true; }`,
      ]);
      assert.equal(code, 0, complaint);
      assert.match(said, /^none$/m);
      // The new version is not healthy, so the old one is started again, with its own unit.
      assert.equal(Deno.readTextFileSync(`${folder}/seen`), "After=new\nAfter=old\n");
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
});
