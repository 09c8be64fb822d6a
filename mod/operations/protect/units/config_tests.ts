/** Has a service's own program test its configuration, if it is known to have such a test. Pure. @module */
import { listed, type Shown } from "../../../base/requirements/unit_properties.ts";
import { ask, type Asking } from "../../calls.ts";
import { errorOf } from "../task.ts";

interface ConfigTest {
  readonly program: RegExp;
  readonly args: readonly string[];
  /** The words of the unit's command line that choose the configuration. */
  readonly kept?: RegExp;
}

/** A unit's `ExecStartPre` may do anything, such as remove a socket, so it cannot serve as the test. */
const TESTS: readonly ConfigTest[] = [
  { program: /\/nginx$/, args: ["-t", "-q"], kept: / -[cpe] \S+/g },
  { program: /\/apache2?ctl$/, args: ["configtest"] },
  { program: /\/haproxy$/, args: ["-c"], kept: / .*/g },
  { program: /\/lighttpd$/, args: ["-tt"], kept: / -[fm] \S+/g },
];

/** With these, the unit sees other files than a test would. */
const OWN_VIEW = ["RootDirectory", "RootImage"];
const INHERITED = [
  "User",
  "Group",
  "SupplementaryGroups",
  "AmbientCapabilities",
  "WorkingDirectory",
  "BindPaths",
  "BindReadOnlyPaths",
];

/** `--pipe` would need D-Bus, which a server may lack. */
const RUN = `said=$(mktemp -p /run); trap 'rm -f "$said"' EXIT
systemd-run --quiet --collect --service-type=oneshot --property=TimeoutStartSec=120 \\
  --property=StandardOutput=null --property="StandardError=file:$said" "$@" 2> /dev/null ||
  { cat "$said" >&2; exit 1; }`;

/** Returns the options and the command for systemd-run(1); null if there is no test. */
export function findConfigTest(shown: Shown): readonly string[] | null {
  const [, path = "", line = ""] =
    /^\{ path=(\S+) ; argv\[\]=(.*) ; ignore_errors=/.exec(shown("ExecStart")[0] ?? "") ?? [];
  const test = TESTS.find(({ program }) => program.test(path));
  if (test === undefined || OWN_VIEW.flatMap(shown).length > 0) return null;
  const kept = (test.kept && line.match(test.kept)) ?? [];
  const properties = [
    ...INHERITED.flatMap((
      name,
    ) => shown(name).map((value) => `${name}=${value.replace(/^!/, "-")}`)),
    ...shown("EnvironmentFiles").map((file) =>
      `EnvironmentFile=-${file.replace(/ \([^(]*\)$/, "")}`
    ),
  ];
  return [
    ...properties.map((each) => `--property=${each}`),
    ...listed(shown, "Environment").map((each) => `--setenv=${each}`),
    "--",
    path,
    ...test.args,
    ...kept.flatMap((words) => words.trim().split(" ")),
  ];
}

/** Returns the program's complaint; null if it has none. */
export function* runConfigTest(args: readonly string[]): Asking<string | null> {
  const result = yield* ask("lookAtHost", { script: RUN, args });
  return result.code === 0 ? null : errorOf(result);
}
