/** How each family of distributions names and installs its packages. Pure. @module */
import { shellWord } from "../text/shell_word.ts";

export const OS_RELEASE = "/etc/os-release";

export interface Distribution {
  /** Null if the package manager is unknown. */
  readonly manager: "apt-get" | "dnf" | null;
  /** The packages that have other names than in Debian, separated by spaces. */
  readonly names: Readonly<Record<string, string>>;
  /** How to get the kernel's module drbd. */
  readonly moduleRemedy: string;
}

export const DEBIAN: Distribution = {
  manager: "apt-get",
  names: { "docker-compose-v2": "docker-compose" },
  moduleRemedy: "boot the distribution's standard kernel; after an upgrade of the kernel, reboot",
};

const RPM_NAMES = {
  "dmsetup": "device-mapper",
  "docker.io": "docker-ce",
  "docker-compose-v2": "docker-compose-plugin",
  "locales-all": "glibc-all-langpacks",
  "openssh-client": "openssh-clients",
  "thin-provisioning-tools": "device-mapper-persistent-data",
};

/** By the IDs of os-release(5). */
const DISTRIBUTIONS = new Map<string, Distribution>([
  ["debian", DEBIAN],
  ["ubuntu", {
    manager: "apt-get",
    names: { "resource-agents": "resource-agents-base resource-agents-extra" },
    moduleRemedy: "run apt-get install linux-modules-extra-$(uname -r), and for later kernels " +
      "also its metapackage, such as linux-image-extra-virtual",
  }],
  ["rhel", {
    manager: "dnf",
    names: { ...RPM_NAMES, "drbd-utils": "drbd84-utils" },
    moduleRemedy: "enable the repository ELRepo, and run dnf install kmod-drbd84",
  }],
  ["fedora", { ...DEBIAN, manager: "dnf", names: RPM_NAMES }],
]);

/** `osRelease` is the text of that file. A derivative counts as its closest known relative. */
export function parseDistribution(osRelease: string): Distribution {
  const ids = ["ID", "ID_LIKE"].flatMap((key) =>
    new RegExp(`^${key}=(.*)`, "m").exec(osRelease)?.[1]?.match(/[\w.-]+/g) ?? []
  );
  return ids.flatMap((id) => DISTRIBUTIONS.get(id) ?? [])[0] ?? { ...DEBIAN, manager: null };
}

/** Returns this distribution's names for some of Debian's packages. */
export function namePackages({ names }: Distribution, packages: readonly string[]): string[] {
  return packages.flatMap((name) =>
    Object.hasOwn(names, name) ? `${names[name]}`.split(" ") : name
  );
}

/** Returns a remedy. `packages` have Debian's names. */
export function adviseInstall(distribution: Distribution, packages: readonly string[]): string {
  const { manager } = distribution;
  const words = namePackages(distribution, packages).map(shellWord).join(" ");
  // drbd-utils would bring a mail server along.
  const isBare = manager === "apt-get" && packages.includes("drbd-utils");
  if (manager === null) return `install ${words}`;
  return `run ${manager} install ${isBare ? "--no-install-recommends " : ""}${words}`;
}
