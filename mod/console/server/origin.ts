/** Refuses the requests that another site makes a browser send. @module */
import { parseIp } from "../../base/ip.ts";
import { ProblemError } from "../../base/problem/problem.ts";

/**
 * Throws unless the request names this server. Another site can point a name of its own at the
 * server's address (DNS rebinding), but it cannot own an address, so every address is accepted.
 */
export function mustNameServer(url: URL, isOwnName: (name: string) => boolean): void {
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  if (parseIp(host) !== null || host === "localhost" || isOwnName(host)) return;
  throw new ProblemError("console.foreign-origin", "the certificate is not for this host name");
}

/** Throws if a browser says that the request comes from another origin. curl says nothing. */
export function mustBeSameOrigin({ headers }: Request, url: URL): void {
  const isOwnOrigin = (headers.get("Origin") ?? url.origin) === url.origin;
  const isOwnSite = ["same-origin", "none"].includes(headers.get("Sec-Fetch-Site") ?? "none");
  if (isOwnOrigin && isOwnSite) return;
  throw new ProblemError("console.foreign-origin", "the request comes from another site's page");
}
