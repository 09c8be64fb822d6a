/** The Debian 13 file system of the tests of whole servers, for both hosts and sources. @module */
import { provideDebianRoot } from "../bed/debian_root.ts";

export const SERVER_PACKAGES = [
  "systemd-container openssh-server openssh-client ifupdown dhcpcd-base dnsmasq-base",
  "cron nftables acl attr libcap2-bin iputils-arping iputils-ping tcpdump",
].join(" ");

/** Returns the root, which is made once. Nobody may modify it. */
export function provideServerRoot(): Promise<string> {
  return provideDebianRoot(SERVER_PACKAGES, "servers");
}

if (import.meta.main) console.log(await provideServerRoot());
