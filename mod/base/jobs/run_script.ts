/**
 * The script of one run, which systemd runs as root. It leaves its exit status and its last words in
 * the file `$0.result`, where a restarted daemon finds them too. Pure.
 *
 * @module
 */
import { oneLine } from "../text/one_line.ts";
import { shellWord } from "../text/shell_word.ts";
import type { CronLine } from "./crontab.ts";
import { INTERRUPTED, type RunResult } from "./runs.ts";

const WORDS_MAX = 300;

export function formatUnitScript(unit: string): string {
  return `unit=${shellWord(unit)}
show() { systemctl show --value --property="$1" -- "$unit"; }
since=$(date +%s.%6N)
systemctl reset-failed -- "$unit" 2> /dev/null
if said=$(systemctl start --wait -- "$unit" 2>&1); then echo 0; else
  journalctl --sync
  show ExecMainStatus | grep -vx 0 || echo 1
  journalctl -q -o cat -n 3 --since "@$since" "_SYSTEMD_UNIT=$unit" | grep . || echo "$said"
fi > "$0.result"
`;
}

/**
 * The output goes to the journal, and by mail as cron would send it. `tee` outlasts a stop, or a job
 * that prints while it cleans up would die of SIGPIPE.
 */
export function formatCronScript({ user, command, input, environment }: CronLine): string {
  const { MAILTO = user, MAILFROM = "root" } = environment;
  const variables = Object.entries({ SHELL: "/bin/sh", ...environment, LOGNAME: user, USER: user });
  // The end of the run would kill a command in the background.
  const foreground = command.replace(/(?<![\\&])&\s*$/, "");
  return `output=$(mktemp) || { printf '1\\n/tmp is not writable' > "$0.result"; exit; }
exec 3> "$output"; rm "$output"
set -- ${[user, foreground, input, MAILTO, MAILFROM || "root"].map(shellWord).join(" ")}
code=$({ { (
  group=$(id -g -- "$1") || exit
  set -- "$@" "$(command -v setpriv)" "$group"
  export HOME="$(getent passwd -- "$1" | cut -d: -f6)"
  export ${variables.map(([name, value]) => `${name}=${shellWord(value)}`).join(" ")}
  cd "$HOME" 2> /dev/null
  printf %s "$3" | "$6" --reuid "$1" --regid "$7" --init-groups -- "$SHELL" -c "$2"
) 2>&1 3>&- 4>&-; echo $? >&4; } | (trap '' TERM; exec tee /dev/fd/3 >&2); } 4>&1)
{ echo "$code"; tail -n 3 /dev/fd/3 | tail -c ${WORDS_MAX}; } > "$0.result"
[ -s /dev/fd/3 ] && [ -n "$4" ] && command -v sendmail > /dev/null || exit 0
{
  printf 'From: %s (Cron Daemon)\\nTo: %s\\nSubject: Cron <%s@%s> %s\\n' "$5" "$4" "$1" "$(uname -n)" "$2"
  printf 'Content-Type: text/plain; charset=UTF-8\\nAuto-Submitted: auto-generated\\n\\n'
  cat /dev/fd/3
} | timeout 60 sendmail -i -odi -t -f "$5"
`;
}

export function parseRunResult(text: string): RunResult {
  const [code = "", ...words] = text.trim().split("\n");
  if (code === "") return INTERRUPTED;
  if (code === "0") return { outcome: "succeeded", why: "" };
  return {
    outcome: "failed",
    why: oneLine([`exit status ${code}`, ...words].join("; "), WORDS_MAX),
  };
}
