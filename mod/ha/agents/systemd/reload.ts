/** Reloads a unit. @module */
import type { OperationResult } from "../../../host/ports.ts";
import type { Failure } from "../ocf/ocf.ts";
import { noReload, reloadFailure } from "../reload.ts";

const UNABLE = 100;

/** systemctl only says that the job failed. What the service had to say is in the journal. */
const SCRIPT = `
[ "$(systemctl show --property=CanReload -- "$1")" != CanReload=no ] || exit ${UNABLE}
began=$(date +%s.%6N)
said=$(systemctl --no-ask-password reload -- "$1" 2>&1) && exit
journalctl --sync
journalctl --quiet --no-pager --all --output=cat --since="@$began" --unit="$1" | grep . || echo "$said"
exit 1`;

export function reloadCommand(unit: string): readonly string[] {
  return ["/bin/sh", "-c", SCRIPT, "sh", unit];
}

/** Interprets the result of {@link reloadCommand}. */
export function unitReloadFailure(unit: string, result: OperationResult): Failure | null {
  return result.status === UNABLE
    ? noReload(`the unit "${unit}" has no ExecReload`)
    : reloadFailure(result);
}
