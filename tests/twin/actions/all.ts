/** The table of what administrators do. @module */
import { SERVICES } from "../services/all.ts";
import type { Action } from "./action.ts";
import { MARIADB } from "./mariadb.ts";
import { NGINX } from "./nginx.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";

const ROWS = { postgresql: POSTGRESQL, mariadb: MARIADB, redis: REDIS, nginx: NGINX };

export const ACTIONS: readonly Action[] = SERVICES.flatMap((service) =>
  Object.entries(ROWS[service]).map(([name, row]) => ({
    ...row,
    service,
    name: `${service}/${name}`,
  }))
);
