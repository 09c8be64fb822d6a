/**
 * Everything that the released version offered still exists: commands, API, settings, codes, files.
 */
import assert from "node:assert/strict";
import released from "./released_surface.json" with { type: "json" };
import { brokenBy, type Surface, surfaceOf } from "./surface.ts";

Deno.test("everything in the released version still exists, and nothing new is required", async () => {
  const today = await surfaceOf();
  assert.ok((today.offers.commands ?? []).includes("ha add --command VALUE"));
  assert.deepEqual(brokenBy(today, released), []);
});

Deno.test("brokenBy() reports removed items and newly required fields", () => {
  const before: Surface = {
    offers: { commands: ["ha list", "ha ls"], routes: ["POST /v1/init takes name"] },
    needs: ["POST /v1/init name", "settings name"],
  };
  const after: Surface = {
    offers: { commands: ["ha list", "ha tree"], routes: ["POST /v1/init takes name"] },
    needs: [...before.needs, "POST /v1/init profile", "PUT /v1/new name", "settings zone"],
  };
  assert.deepEqual(brokenBy(before, before), []);
  assert.deepEqual(brokenBy(after, before), [
    ...["commands: ha ls", "needed now: POST /v1/init profile", "needed now: settings zone"],
  ]);
});
