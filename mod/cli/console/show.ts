/** Shows where the console is served, and checks that it is. @module */
import { connect } from "node:tls";
import type { ConsoleDocument } from "../../api/console/schemas.ts";
import { EXIT } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";

/** How long a handshake may take; `--wait` allows up to the second value. */
const [PROBE_MS, PROBE_MS_MAX] = [3000, 30_000];
const AGAIN_MS = 250;
/** A certificate that expires sooner than this needs attention. */
const EXPIRY_WARNING_MS = 30 * 86_400_000;

type Serving = NonNullable<ConsoleDocument["serving"]>;

/** Prints the document. Gives the nodes that are online `waitMs` to begin serving. */
export async function showConsole(cli: Cli, document: ConsoleDocument, waitMs = 0): Promise<void> {
  const { serving, logins } = document;
  const urls = serving === null ? [] : await probedUrls(cli, serving, waitMs);
  const { print } = cli;
  if (print.format === "json") {
    return print.json({ ...document, serving: serving && { ...serving, urls } });
  }
  if (serving === null) print.line("the console is off; to turn it on: pentad console enable");
  else {
    const rows = urls.map(({ of, url, answers }) => [of, url, answers ? "serving" : "no answer"]);
    print.table(["OF", "URL", "STATE"], rows);
    const { own, fingerprint, expires_at: expiry } = serving.certificate;
    print.line(
      `certificate: ${own ? "pentad's own" : "yours"}, valid until ${expiry.slice(0, 10)}`,
    );
    print.line(`SHA-256: ${fingerprint}`);
    if (urls.some(({ answers }) => !answers)) {
      print.note(
        "no answer: that node is down or runs a version without the console, a firewall blocks " +
          "the port, or pentad status there says why",
      );
    }
    for (const note of certificateNotes(serving)) print.note(note);
  }
  if (logins.length > 0) {
    print.table(["LOGIN", "MAY"], logins.map(({ name, role }) => [name, role]));
  } else print.note("nobody can log in yet; next: pentad console login add NAME --changes");
  // A floating address, whose ID has a colon, may be stopped on purpose.
  const isNodeSilent = urls.some(({ of, answers }) => !answers && !of.includes(":"));
  if (isNodeSilent) cli.exit = EXIT.degraded;
}

function certificateNotes({ urls, certificate: { own, expires_at } }: Serving): string[] {
  const renewal = `pentad console enable${own ? "" : " --certificate FILE --key FILE"}`;
  const missing = urls.filter(({ covered }) => !covered).map(({ of }) => of);
  const isExpiring = Date.parse(expires_at) - Date.now() < EXPIRY_WARNING_MS;
  return [
    // An authority's certificate usually has names only.
    ...own && missing.length > 0
      ? [`the certificate lacks the address of ${missing.join(", ")}; for a new one: ${renewal}`]
      : [],
    ...isExpiring
      ? [`the certificate expires soon, or has expired; for a new one: ${renewal}`]
      : [],
  ];
}

async function probedUrls(cli: Cli, { urls, certificate }: Serving, waitMs: number) {
  const { nodes } = await cli.client.get<Pick<StatusDocument, "nodes">>("/v1/nodes");
  const end = performance.now() + waitMs;
  const limitMs = cli.waits ? Math.min(Math.max(cli.waitMs, PROBE_MS), PROBE_MS_MAX) : PROBE_MS;
  const probe = async (url: string, waits: boolean): Promise<boolean> => {
    if (await fingerprintAt(new URL(url), limitMs) === certificate.fingerprint) return true;
    if (!waits || performance.now() >= end) return false;
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
    return await probe(url, waits);
  };
  const isOnline = (of: string) =>
    nodes.some(({ name, state }) => name === of && state === "online");
  // A floating address answers once its node does.
  await Promise.all(
    urls.filter(({ of }) => waitMs > 0 && isOnline(of)).map(({ url }) => probe(url, true)),
  );
  return await Promise.all(
    urls.map(async (each) => ({ ...each, answers: await probe(each.url, false) })),
  );
}

/** The fingerprint of the certificate that a server presents; null if there is no TLS server. */
function fingerprintAt({ hostname, port }: URL, limitMs: number): Promise<string | null> {
  return new Promise((resolve) => {
    const host = hostname.replace(/^\[(.*)\]$/, "$1");
    // Nothing is sent, and the caller compares the fingerprint.
    const socket = connect({ host, port: Number(port || 443), rejectUnauthorized: false });
    const end = (fingerprint: string | null) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(fingerprint);
    };
    const timer = setTimeout(() => end(null), limitMs);
    socket.on("secureConnect", () => end(socket.getPeerCertificate().fingerprint256 ?? null));
    socket.on("error", () => end(null));
  });
}
