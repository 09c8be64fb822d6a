/**
 * The scripts of one run. They leave its exit status and the end of its output in a file, where a
 * restarted daemon finds them too. The script of a cron line holds text that its user may influence,
 * such as `LD_PRELOAD`, so no shell reads it before root has been given up. Pure.
 *
 * @module
 */
import { oneLine } from "../text/one_line.ts";
import { maskSecrets } from "../text/secrets.ts";
import { shellWord } from "../text/shell_word.ts";
import { type CronLine, YIELDS_TO_TIMER } from "./crontab.ts";
import { INTERRUPTED, type RunResult } from "./runs.ts";

const WORDS_MAX = 300;
const LINES_MAX = 3;
/** Far more is kept than is shown, because a secret is recognized by what comes before it. */
const TAIL_BYTES = 16_384;
/** Programs take these as a sign that they are a service. */
const SERVICE_VARIABLES =
  "INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID MEMORY_PRESSURE_WATCH MEMORY_PRESSURE_WRITE";

/** Returns the script that starts a timer's service, and prints the result. */
export function formatUnitScript(unit: string): string {
  return `unit=${shellWord(unit)}
show() { systemctl show --value --property="$1" -- "$unit"; }
since=$(date +%s.%6N)
systemctl reset-failed -- "$unit" 2> /dev/null
if said=$(systemctl start --wait -- "$unit" 2>&1); then echo 0; else
  journalctl --sync
  show ExecMainStatus | grep -vx 0 || echo 1
  journalctl -q -o cat -n 100 --since "@$since" "_SYSTEMD_UNIT=$unit" |
    tail -c ${TAIL_BYTES} | grep -a . || echo "$said"
fi
`;
}

/**
 * Returns the script that the line's user runs, which prints the result. The output goes to the
 * journal, and by mail as cron would send it. `tee` outlasts a stop, or a job that prints while it
 * cleans up would die of SIGPIPE.
 */
export function formatCronScript({ user, command, input, environment }: CronLine): string {
  const { MAILTO = user, MAILFROM = "root" } = environment;
  const variables = Object.entries({ SHELL: "/bin/sh", ...environment, LOGNAME: user, USER: user });
  // The end of the run would kill a command in the background.
  const foreground = command.replace(/(?<![\\&])&\s*$/, "");
  // A line that leaves its work to a timer ends with the status of its `test`.
  const excuse = YIELDS_TO_TIMER.test(command)
    ? '[ "$code" != 1 ] || [ -s /dev/fd/3 ] || code=0'
    : "";

  return `output=$(mktemp) || { printf '1\\n/tmp is not writable'; exit; }
exec 3> "$output"; rm "$output"
set -- ${[user, foreground, input, MAILTO, MAILFROM || "root"].map(shellWord).join(" ")}
code=$({ { (
  set -- "$@" "$(command -v setsid)"
  export ${variables.map(([name, value]) => `${name}=${shellWord(value)}`).join(" ")}
  cd "$HOME" 2> /dev/null || cd /var/spool/cron 2> /dev/null
  [ -n "$LANG" ] || unset LANG
  unset OLDPWD ${SERVICE_VARIABLES}
  printf %s "$3" | "$6" -- "$SHELL" -c "$2"
) 2>&1 3>&- 4>&-; echo $? >&4; } | (trap '' TERM; exec tee /dev/fd/3 >&2); } 4>&1)
${excuse}
echo "$code"; tail -c ${TAIL_BYTES} /dev/fd/3
[ -s /dev/fd/3 ] && [ -n "$4" ] && command -v sendmail > /dev/null || exit 0
{
  printf 'From: %s (Cron Daemon)\\nTo: %s\\nSubject: Cron <%s@%s> %s\\n' "$5" "$4" "$1" "$(uname -n)" "$2"
  printf 'Content-Type: text/plain; charset=UTF-8\\nAuto-Submitted: auto-generated\\n\\n'
  cat /dev/fd/3
} | timeout 60 sendmail -i -odi -t -f "$5" >&2
`;
}

/** Returns a script for root that hands `script` to a shell of `user`, or to its own if that is null. */
export function formatRootScript(script: string, user: string | null): string {
  const session = user === null ? "" : `runuser -u ${shellWord(user)} -- `;
  return `printf %s ${shellWord(script)} | ${session}/bin/sh > "$0.out"
code=$?
[ ! -s "$0.out" ] || mv "$0.out" "$0.result"
exit $code
`;
}

/**
 * Returns what root runs when a run's unit stops, for whatever reason. It deletes the run's script at
 * `path`, so a restart of the unit cannot repeat the run. `units` are those that the run has started.
 */
export function formatEndScript(path: string, units: readonly string[]): string {
  return `run=${shellWord(path)}
rm -f "$run"
[ ! -s "$run.out" ] || mv "$run.out" "$run.result"
[ ! -e "$run.result" ] || exit 0
${units.map((unit) => `systemctl stop --no-block -- ${shellWord(unit)}`).join("\n")}
[ "$EXIT_CODE" != exited ] || [ "$EXIT_STATUS" = 0 ] ||
  printf '%s\\n' "$EXIT_STATUS" 'its user cannot open a session; see the journal' > "$run.result"
`;
}

/** Reads what a run has left, and masks `secrets` and whatever else looks like one. */
export function parseRunResult(text: string, secrets: readonly string[] = []): RunResult {
  const [code = "", ...lines] = text.trim().split("\n");
  if (code === "") return INTERRUPTED;
  if (code === "0") return { outcome: "succeeded", why: "" };

  const lead = `exit status ${parseInt(code)}`;
  const said = maskSecrets(lines.join("\n"), secrets).split("\n").slice(-LINES_MAX).join("; ");
  const why = said === "" ? lead : `${lead}; ${said.slice(lead.length + 2 - WORDS_MAX)}`;
  return { outcome: "failed", why: oneLine(why, WORDS_MAX) };
}
