/** Who else uses a service's directories, and what follows from that. Pure. @module */
import {
  type DataUser,
  describeUser,
  isInTheWay,
  type ServiceScope,
} from "../../base/shell/data_worker.ts";
import type { Asking } from "../calls.ts";
import type { Direction, Preflight } from "./preflight.ts";
import { askDataWorker } from "./task.ts";

const NAMED_MAX = 5;

export function* listUsers(
  paths: readonly string[],
  scope: ServiceScope,
): Asking<readonly DataUser[]> {
  if (paths.length === 0) return [];
  return yield* askDataWorker("list-users", { paths, scope });
}

/** Names each user once, with the most harmful thing that it does. */
export function judgeUsers(users: readonly DataUser[], direction: Direction): Preflight {
  const distinct = [...Map.groupBy(users, ({ name }) => name).values()]
    .flatMap((uses) => uses.find(isInTheWay) ?? uses.slice(0, 1));
  return {
    lacks: distinct.filter(isInTheWay).map((user) => ({
      what: `${describeUser(user)}, and would be left with the old files`,
      remedy: chooseRemedy(user, direction),
    })),
    notes: distinct.filter((user) => !isInTheWay(user)).slice(0, NAMED_MAX)
      .map((user) => `${describeUser(user)}: ${chooseAdvice(user, direction)}`),
  };
}

function chooseRemedy({ usage, isContainer }: DataUser, direction: Direction): string {
  if (usage === "mounts-parent") return "add that option, or stop it";
  if (usage === "mounts" && !isContainer) return "remove that mount";
  if (direction === "unprotect") return "stop it until the command has ended";
  return isContainer
    ? "stop it, or make it a part of the service"
    : "stop it, and afterwards add it to the service's group if it needs these files";
}

function chooseAdvice({ usage, isContainer }: DataUser, direction: Direction): string {
  if (direction === "unprotect" && !isContainer) return "it is ended when that is unmounted";
  return usage === "visits"
    ? 'run cd "$PWD" there afterwards, or it keeps seeing the old files'
    : "restart it afterwards, or it keeps seeing the old files";
}
