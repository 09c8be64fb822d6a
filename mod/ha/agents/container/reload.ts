/** Reloads a container, or the containers of a compose project. @module */
import type { ProcessPort } from "../../../host/ports.ts";
import type { Done, ReloadSpec } from "../agent_driver.ts";
import { reloadAsDefined } from "../reload.ts";
import type { ContainerAction } from "./container.ts";
import { filterOf, FIND_ENGINES } from "./engine.ts";

/** Sends the signal `$2` to the running containers that the filter `$1` selects, in any engine. */
const SIGNAL = `${FIND_ENGINES}
for engine in $engines; do
  ids=$("$engine" ps --quiet --filter "$1") && [ -n "$ids" ] || continue
  exec "$engine" kill --signal "$2" $ids
done
echo "none of its containers is running"; exit 1`;

export function reloadContainer(
  processes: ProcessPort,
  spec: ReloadSpec<ContainerAction>,
  done: Done,
): void {
  const filter = filterOf(spec.action);
  const signalCommand = (signal: string) => ["/bin/sh", "-c", SIGNAL, "sh", filter, signal];
  reloadAsDefined(processes, { spec, means: { signalCommand } }, done);
}
