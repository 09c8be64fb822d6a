/**
 * Where a witness server listens and stores its volumes: taken from the options, then from its
 * settings file, then from the defaults. Validated without the schema library, which would take
 * more memory than the server.
 *
 * @module
 */
import { parseAddress } from "../../base/address.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { infoAt, smallText } from "../../host/linux/fs/files.ts";
import { WITNESS_PORT } from "../../host/witness/server_wire.ts";

export const WITNESS_SETTINGS = "/etc/pentad/witness.json";
export const WITNESS_STATE = "/var/lib/pentad-witness";

/** The options given on the command line; undefined if absent. */
export interface WitnessOptions {
  readonly listen?: string | undefined;
  readonly state?: string | undefined;
}

export interface WitnessSettings {
  /** The address on which the server listens: `HOST:PORT`. */
  readonly listen: string;
  readonly state: string;
}

/** All addresses of the host, IPv4 and IPv6. */
const ANYWHERE = "[::]";

/** Returns the witness server's effective settings. Throws a ProblemError if a value is invalid. */
export function witnessSettings(
  options: WitnessOptions,
  path = WITNESS_SETTINGS,
): WitnessSettings {
  const file = readFile(path);
  const listen = options.listen ?? file.listen ?? String(WITNESS_PORT);
  const state = options.state ?? file.state ?? WITNESS_STATE;
  const from = (given: string | undefined) => given === undefined ? `"${path}"` : "the option";
  const address = listenAddressOf(listen);
  if (address === null) {
    throw new ProblemError(
      "cli.usage",
      `${from(options.listen)}: listen must be PORT or HOST:PORT`,
    );
  }
  if (!state.startsWith("/")) {
    throw new ProblemError("cli.usage", `${from(options.state)}: state must be an absolute path`);
  }
  return { listen: address, state };
}

/** Converts `PORT` or `HOST:PORT` to `HOST:PORT`; null for anything else. */
export function listenAddressOf(text: string): string | null {
  const address = /^\d+$/.test(text) ? `${ANYWHERE}:${text}` : text;
  return parseAddress(address, true) === null ? null : address;
}

function readFile(path: string): WitnessOptions {
  if (infoAt(path) === null) return {};
  const fault = (line: number, why: string) =>
    new ProblemError("settings.invalid", `"${path}" line ${line}: ${why}`);
  const json = parseJsonPlaces(smallText(path));
  if (!json.ok) throw fault(json.line, json.why);
  const entries = Object.entries(Object(json.value));
  for (const [key, value] of entries) {
    const line = json.lineOf([key]);
    if (key !== "listen" && key !== "state") {
      throw fault(line, `unknown key ${JSON.stringify(key)}; the known keys are listen and state`);
    }
    if (typeof value !== "string") throw fault(line, `"${key}" must be a string`);
  }
  return Object.fromEntries(entries);
}
