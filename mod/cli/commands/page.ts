/** `pentad page`: shows the cluster in a browser. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { formatHost, parseAddress } from "../../base/address.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";

export function pageCommand(cli: Cli): CommandUnknownOpts {
  return new Command("page")
    .description(
      "show the cluster in a browser, until Ctrl-C; from another host: ssh -L 8844:127.0.0.1:8844 " +
        "NODE pentad page",
    )
    .option("--listen <address>", "address to serve the page on", "127.0.0.1:8844")
    .option(
      "--certificate <file>",
      "TLS certificate in PEM format; required to listen on a non-loopback address",
    )
    .option("--key <file>", "private key for the certificate")
    .option("--changes", "let the page change the cluster, which amounts to root on its hosts")
    .action(async ({ listen, certificate, key, changes = false }) => {
      const place = parseAddress(listen, true);
      if (place === null) throw new ProblemError("cli.usage", "--listen must be HOST:PORT");
      const pair = await certificateFrom(place.hostname, certificate, key);
      const { LinkGate } = await import("../../console/server/link_gate.ts");
      const { serveConsole } = await import("../console/serve.ts");
      const gate = new LinkGate(changes ? "change" : "view");
      const listener = await serveConsole(cli, gate, { ...place, tls: pair });
      const host = formatHost(place.hostname);
      if (changes) {
        cli.print.warn(
          "this link amounts to root on all hosts: with it, anyone can run any command",
        );
      }
      cli.print.line(
        `${pair === null ? "http" : "https"}://${host}:${listener.port}/#${gate.token}`,
      );
      const power = changes ? "change the cluster" : "see the cluster";
      cli.print.note(
        `anyone who has this link can ${power}; press Ctrl-C to stop serving the page`,
      );
      if (!cli.unwanted.aborted) {
        await new Promise((resolve) => cli.unwanted.addEventListener("abort", resolve));
      }
      await listener.close();
    });
}

/**
 * Reads the TLS certificate; null if none was given. Without one, the web page is served on
 * localhost only, because its access token would otherwise cross the network unencrypted.
 */
async function certificateFrom(host: string, certificate?: string, key?: string) {
  if (certificate !== undefined && key !== undefined) {
    const { readCertificate } = await import("../../api/http/certificate.ts");
    return readCertificate({ certificate, key });
  }
  if (certificate !== undefined || key !== undefined) {
    throw new ProblemError("cli.usage", "--certificate and --key must be used together");
  }
  if (/^(localhost|127\..*|::1)$/.test(host)) return null;
  throw new ProblemError(
    "cli.usage",
    `"${host}" can be reached over the network: add --certificate and --key, or forward a port with ssh`,
  );
}
