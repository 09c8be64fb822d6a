/** The four services for which plans are drawn. @module */
import { MARIADB } from "./mariadb.ts";
import { NGINX } from "./nginx.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";
import type { ServiceFacts } from "./service.ts";

export { PG_CONFIG } from "./postgresql.ts";

export const SERVICES = ["postgresql", "mariadb", "redis", "nginx"] as const;
export type Service = typeof SERVICES[number];

export const FACTS: Readonly<Record<Service, ServiceFacts>> = {
  postgresql: POSTGRESQL,
  mariadb: MARIADB,
  redis: REDIS,
  nginx: NGINX,
};
