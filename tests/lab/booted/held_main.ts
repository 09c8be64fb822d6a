/**
 * `held_main.ts SERVICE` opens one connection, asks on it, and prints a line. When its input ends, it
 * asks again, and fails unless the same connection still works.
 *
 * @module
 */
import assert from "node:assert/strict";
import { Session } from "../../../scripts/bench/outage/client/postgresql_probe.ts";
import { ADDRESSES } from "./services.ts";

async function connectToNginx(): Promise<() => Promise<boolean>> {
  const connection = await Deno.connect({ hostname: ADDRESSES.nginx, port: 80 });
  return async () => {
    const bytes = new Uint8Array(1024);
    await connection.write(new TextEncoder().encode("HEAD / HTTP/1.1\r\nHost: shop\r\n\r\n"));
    await connection.read(bytes);
    return new TextDecoder().decode(bytes).startsWith("HTTP/1.1 200");
  };
}

async function connectToPostgresql(): Promise<() => Promise<boolean>> {
  const session = new Session(await Deno.connect({ hostname: ADDRESSES.postgresql, port: 5432 }));
  await session.open();
  return () => session.query("INSERT INTO written VALUES (0)");
}

const ask = await (Deno.args[0] === "nginx" ? connectToNginx() : connectToPostgresql());
assert.ok(await ask());
console.log("connected");

for await (const _ of Deno.stdin.readable);
assert.ok(await ask());
