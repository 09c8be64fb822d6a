/** The operations on replicated databases. Pure. @module */
import type { AnyOperation } from "../operation.ts";
import { DATABASE_ADD } from "./add.ts";
import { DATABASE_COMPARE } from "./compare.ts";
import { DATABASE_REMOVE } from "./remove.ts";
import { DATABASE_OVERWRITE, DATABASE_USE } from "./use.ts";
import { DATABASE_WAIVE } from "./waive.ts";

export const DATABASE_OPERATIONS: readonly AnyOperation[] = [
  DATABASE_ADD,
  DATABASE_USE,
  DATABASE_OVERWRITE,
  DATABASE_COMPARE,
  DATABASE_WAIVE,
  DATABASE_REMOVE,
];
