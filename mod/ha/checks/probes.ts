/** Reads what each kind of health check probes from the properties of its section. @module */
import { parseAddress } from "../../base/address.ts";
import { parseIp } from "../../base/ip.ts";
import { typographicFault } from "../../base/text/typographic.ts";
import { splitItems, splitWords } from "../../base/text/words.ts";
import type { Probe, StatusRange } from "../../host/ports.ts";
import { quoted, switchOf } from "../files/section_config.ts";
import type { CheckKind } from "./properties.ts";

type Properties = ReadonlyMap<string, string>;

const HOSTS_MAX = 16;
const HOST_NAME = /^(?=.{1,253}$)(?![\d.]+$)\w[\w-]*(\.\w[\w-]*)*\.?$/;
const USER = /^\w[\w.-]{0,63}(:\w[\w.-]{0,63})?$/;
const INTERFACE = /^[!-.0-9;-~]{1,15}$/;
const BAD_INTERFACE = '"interface" must be the name of a network interface, such as eth0';

/** Returns the probe, or what is wrong with the properties. */
export function readProbe(kind: CheckKind, properties: Properties): Probe | string {
  switch (kind) {
    case "command":
      return readCommand(properties);
    case "http":
      return readHttp(properties);
    case "tcp": {
      const address = parseAddress(properties.get("address") ?? "");
      if (address === null) return '"address" must be HOST:PORT, such as 127.0.0.1:80';
      return { kind, host: address.hostname, port: address.port };
    }
    case "ping":
      return readPing(properties);
    case "link": {
      const name = properties.get("interface") ?? "";
      return INTERFACE.test(name) ? { kind, interface: name } : BAD_INTERFACE;
    }
  }
}

function readCommand(properties: Properties): Probe | string {
  const command = splitWords(properties.get("command") ?? "");
  if (command === null || command.length === 0) return '"command" is missing or cannot be read';
  const fault = typographicFault(command);
  if (fault !== null) return `"command" ${fault}`;
  const user = properties.get("user") ?? null;
  if (user !== null && !USER.test(user)) return '"user" must be NAME or NAME:GROUP';
  return { kind: "command", command, user };
}

function readHttp(properties: Properties): Probe | string {
  const url = properties.get("url") ?? "";
  // The message leaves the URL out, because it may contain a password.
  if (!/^https?:\/\/\S+$/i.test(url) || !URL.canParse(url)) {
    return '"url" must be an http or https URL, such as http://127.0.0.1/health';
  }
  const status = statusRangesOf(properties.get("status") ?? "200-399");
  if (status === null) return '"status" must list codes or ranges, such as 200,300-399';
  const isInsecure = switchOf(properties.get("insecure") ?? "0");
  if (isInsecure === null) return '"insecure" must be 0 or 1';
  return { kind: "http", url, status, contains: properties.get("contains") || null, isInsecure };
}

function statusRangesOf(text: string): StatusRange[] | null {
  const ranges: StatusRange[] = [];
  for (const word of splitItems(text)) {
    const [, low, high = low] = /^([1-5]\d\d)(?:-([1-5]\d\d))?$/.exec(word) ?? [];
    if (low === undefined || Number(low) > Number(high)) return null;
    ranges.push([Number(low), Number(high)]);
  }
  return ranges.length === 0 ? null : ranges;
}

function readPing(properties: Properties): Probe | string {
  const hosts = [...new Set(splitItems(properties.get("hosts")))];
  if (hosts.length === 0 || hosts.length > HOSTS_MAX) {
    return `"hosts" must list 1 to ${HOSTS_MAX} addresses or host names`;
  }
  const odd = hosts.find((host) => parseIp(host) === null && !HOST_NAME.test(host));
  if (odd !== undefined) return `"hosts" contains ${quoted(odd)}, which is no address or host name`;
  const name = properties.get("interface") ?? null;
  if (name !== null && !INTERFACE.test(name)) return BAD_INTERFACE;
  return { kind: "ping", hosts, interface: name };
}
