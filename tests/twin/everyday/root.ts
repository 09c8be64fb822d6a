/** The files of hosts that run a whole server, a compose project and a guest. @module */
import { provideDebianRoot } from "../bed/debian_root.ts";
import { SERVER_PACKAGES } from "../servers/root.ts";

/** Returns the root, which is made once. Nobody may modify it. */
export function provideEverydayRoot(): Promise<string> {
  const packages = `${SERVER_PACKAGES} docker.io docker-cli docker-compose busybox qemu-system-x86`;
  return provideDebianRoot(packages, "docker");
}

if (import.meta.main) console.log(await provideEverydayRoot());
