/**
 * Gives the standby those of a service's settings that have no directory which could move, such as
 * /etc/NAME.conf and /etc/default/NAME. Pure.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Shortfall } from "../../../base/requirements/compare.ts";
import { TREE_FILES } from "../../../base/stored/tree_files.ts";
import type { Asking } from "../../calls.ts";
import { originalOf, type Plan } from "../plan.ts";
import { DONE, look, lookForLines, runJob, type Task } from "../task.ts";

/** The files may hold passwords, so they do not travel in the operation's state. */
const ARCHIVE_FILE = TREE_FILES.pendingSettings.path;
/** The kernel limits a variable of the environment to 128 KiB. */
const ARCHIVE_CHARACTERS_MAX = 120_000;
const KEPT = originalOf("$file");

const REPLACEABLE =
  `for file; do [ -L "$file" ] || [ -e "${KEPT}" ] || [ -L "${KEPT}" ] || echo "$file"; done`;
const PACK = 'tar -cPhzf - -- "$@" | base64 -w 0';
/** A link to nowhere stands for a file that was missing. */
const UNPACK = `for file; do
  if [ -e "${KEPT}" ] || [ -L "${KEPT}" ]; then :
  elif [ -e "$file" ]; then mv -T -- "$file" "${KEPT}"; else ln -s /nonexistent "${KEPT}"; fi
done
sync -f /etc; printf %s "$ARCHIVE" | base64 -d | tar -xPpzf - -- "$@"; sync -f /etc`;
const RESTORE = `for file; do
  if [ -L "${KEPT}" ]; then rm -f -- "$file" "${KEPT}"
  elif [ -e "${KEPT}" ]; then mv -T -- "${KEPT}" "$file"; fi
done`;

/** Runs on the standby. Only a file that is named after the service is certainly nobody else's. */
export function* findOwnSettings(
  shortfalls: readonly Shortfall[],
  { service }: Plan,
): Asking<readonly string[]> {
  const stems = service.layout?.members.map((unit) => unit.split(/[-.@]/)[0]) ?? [];
  const paths = shortfalls.flatMap(({ requirement: need }) => {
    if (need.kind !== "content") return [];
    const stem = /^\/etc\/(?:default\/)?([a-z\d]+)[^/]*$/i.exec(need.path)?.[1];
    return stem !== undefined && stems.includes(stem) ? [need.path] : [];
  });
  return paths.length === 0 ? [] : yield* lookForLines(REPLACEABLE, ...paths);
}

export function copySettings(plan: Plan): readonly Task[] {
  const { source, standby, hosts } = plan;
  const args = hosts[standby]?.settings ?? [];
  const name = `copying the settings to ${standby}`;
  return args.length === 0 ? [] : [{
    name: "reading the settings",
    runsOn: source,
    *run({ files }) {
      const archive = yield* look(PACK, ...args);
      if (archive.length > ARCHIVE_CHARACTERS_MAX) {
        const why = `${args.join(", ")}: too large; copy that to ${standby} yourself`;
        throw new ProblemError("ha.task-failed", why);
      }
      files.write(ARCHIVE_FILE, archive);
      return DONE;
    },
    undo({ files }) {
      files.remove(ARCHIVE_FILE);
      return DONE;
    },
  }, {
    name,
    node: standby,
    *run(cluster) {
      const env = { ARCHIVE: cluster.files.text(ARCHIVE_FILE) };
      const step = yield* runJob(plan, { name, script: UNPACK, args, env }, cluster);
      if (!("wait" in step)) cluster.files.remove(ARCHIVE_FILE);
      return step;
    },
    undo: (cluster) => runJob(plan, { name: `undoing "${name}"`, script: RESTORE, args }, cluster),
  }];
}
