/** The registry of problems contains exactly what the program really reports. */
import assert from "node:assert/strict";
import { EXIT, PROBLEMS } from "../../mod/base/problem/problem.ts";

const ROOT = new URL("../../", import.meta.url).pathname;

function* sources(path: string): Generator<string> {
  if (Deno.statSync(path).isFile) return yield Deno.readTextFileSync(path);
  for (const { name, isFile } of Deno.readDirSync(path)) {
    if (!isFile || name.endsWith(".ts")) yield* sources(`${path}/${name}`);
  }
}

function textOf(...paths: string[]): string {
  return paths.flatMap((path) => [...sources(ROOT + path)]).join("\n");
}

Deno.test("every problem code of the API, command line and settings occurs in their tests", () => {
  const edges = textOf("mod/api", "mod/cli", "mod/operations", "mod/base/settings.ts");
  const thrown = new Set(
    [...edges.matchAll(/ProblemError\(\s*"([a-z.-]+)"|code: "([a-z]+\.[a-z-]+)", why/g)]
      .map((match) => match[1] ?? match[2] ?? ""),
  );
  assert.ok(thrown.size > 25, `${thrown.size}`);
  const whole = [
    ...["tests/daemon/members/ssh_join_test.ts", "tests/daemon/members/ssh_cut_test.ts"],
    "tests/daemon/members/deploy_test.ts",
    "tests/daemon/members/ticket_trust_test.ts",
    "tests/daemon/proxmox/hand_over_test.ts",
    "tests/host/install_test.ts",
    "tests/twin/stories/backups_test.ts",
    "tests/twin/jobs/jobs_test.ts",
    "tests/twin/stories/life_test.ts",
  ];
  const tests = textOf(
    "tests/api",
    "tests/cli",
    "tests/operations",
    "tests/proxmox/adoption",
    "tests/base/settings_test.ts",
    ...whole,
  );
  const untried = [...thrown].filter((code) => !tests.includes(`"${code}"`));
  assert.deepEqual(untried, []);
});

Deno.test("every problem has a known exit code and an HTTP error status", () => {
  const { ok: _never, ...failures } = EXIT;
  const codes = new Set<number>(Object.values(failures));
  for (const [code, { exit, status, title, remedy }] of Object.entries(PROBLEMS)) {
    assert.ok(codes.has(exit), code);
    assert.ok(status >= 400 && status <= 599, code);
    assert.match(title, /^Cannot .*[^.]$/, code);
    assert.match(remedy, /^[a-z].*[^.]$/, code);
    assert.match(code, /^(bug|[a-z]+\.[a-z-]+)$/);
  }
});
