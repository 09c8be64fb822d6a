/** Reads the JSON that a program on a source has printed. Pure. @module */
import type * as z from "zod/mini";

/** Throws unless the text has the expected form. The message repeats none of it. */
export function parseAnswer<Answer>(
  program: string,
  schema: z.ZodMiniType<Answer>,
  json: string,
): Answer {
  try {
    return schema.parse(JSON.parse(json));
  } catch (cause) {
    throw new Error(`cannot understand what ${program} prints on the machine`, { cause });
  }
}
