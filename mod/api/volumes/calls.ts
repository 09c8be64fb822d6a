/** Declares the routes that pass a request for one volume to this node. @module */
import * as z from "zod";
import { SNAPSHOT_NAME } from "../../base/volumes/snapshot.ts";
import type { VolumeCall } from "../node/volume_calls.ts";
import { DONE, done, type Route, route } from "../route.ts";

export const SNAPSHOT = z.lazy(() => z.string().regex(SNAPSHOT_NAME));
export const CALL = {
  answer: { status: 200, content: DONE },
  problems: [
    "storage.no-volume",
    "storage.snapshot-elsewhere",
    "storage.volume-busy",
    "storage.volume-unready",
    "config.no-quorum",
    "config.unknown-outcome",
    "join.not-a-member",
  ],
} as const;

export function declareCall(
  verb: VolumeCall["verb"],
  summary: string,
  shape: () => z.ZodRawShape,
): Route {
  return route({
    ...CALL,
    method: "POST",
    path: `/v1/volumes/{name}/${verb}`,
    summary,
    body: z.lazy(() => z.strictObject(shape())),
    async handle({ node, body, parameters: { name = "" } }) {
      await node.callVolume(name, { ...body, verb } as VolumeCall);
      return done();
    },
  });
}

export function flag(description: string) {
  return z.boolean().optional().meta({ description });
}
