import { must } from "../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped } from "../../support/skip.ts";

const ignore = isSkipped("probes of ports", await namespacesMissing());

Deno.test(
  "probePort() tells a firewall from an unused port, unseen by the server",
  { ignore },
  async () => {
    const main = `${import.meta.dirname}/port_probe_main.ts`;
    await must("unshare", "--net", Deno.execPath(), "run", "-A", "--no-check", main);
  },
);
