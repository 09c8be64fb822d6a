/**
 * The only source of packages that the hosts know. It lists what apt's cache holds, and later
 * versions of that. With Debian's whole list, each call of apt would compute for seconds.
 *
 * @module
 */
import type { Rack } from "../../support/rack.ts";

const ARCHIVES = "/var/cache/apt/archives";
const LISTS = "/var/lib/apt/lists";

/** Makes a host use the repository. */
export const USE_REPOSITORY =
  `echo 'deb [trusted=yes] copy:/given/repository ./' > /etc/apt/sources.list
rm -f /var/cache/apt/*.bin; apt-get -qq update`;

const EDITING_FUNCTIONS = String.raw`
hook() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin DEBIAN/$1; }
stamp() { printf '\nrelease %s\n' $release >> $1; }
conffile() { install -Dm 644 /dev/stdin .$1; echo $1 >> DEBIAN/conffiles; }
convert() {
  sed -i '/^exit 0$/d' DEBIAN/postinst
  printf 'if [ "$1" = configure ] && [ "$2" != %s ]; then (%s) >&2 || :; fi\n' \
    "$(sed -n 's/^Version: //p' DEBIAN/control)" "$1" >> DEBIAN/postinst
}`;

export class Repository {
  readonly #rack: Rack;
  #release = 0;

  constructor(rack: Rack) {
    this.#rack = rack;
  }

  /** Lists the packages that apt has cached in the hosts' `root`. */
  open(root: string): void {
    const listNames = (folder: string) => [...Deno.readDirSync(folder)].map(({ name }) => name);
    const cached = new Set(listNames(root + ARCHIVES).map((name) => name.split("_")[0]));
    const entries = listNames(root + LISTS).filter((name) => name.endsWith("_Packages"))
      .flatMap((name) => Deno.readTextFileSync(`${root}${LISTS}/${name}`).split("\n\n"))
      .filter((entry) => cached.has(/^Package: (\S+)/.exec(entry)?.[1]));

    const folder = `${this.#rack.given}/repository`;
    Deno.mkdirSync(folder);
    for (const name of ["debian.entry", "Packages"]) {
      Deno.writeTextFileSync(`${folder}/${name}`, `${entries.join("\n\n")}\n\n`);
    }
  }

  /**
   * Offers Debian's package, or pentad's, under a higher version. `edit` runs among its files, with
   * a new number in `$release`, and these functions:
   *
   * - `hook NAME SCRIPT` replaces a maintainer script.
   * - `stamp FILE` appends the release to a program.
   * - `conffile PATH` adds its input as a configuration file.
   * - `convert SCRIPT` runs at the end of an upgrade, and may fail.
   */
  async publish(name: string, edit = ":"): Promise<void> {
    const original = name === "pentad"
      ? "/given/pentad.deb"
      : `$(ls -v ${ARCHIVES}/${name}_* | tail -n 1)`;
    await this.#rack.must(
      "client",
      `release=${++this.#release}; work=/dev/shm/package-$release; ${EDITING_FUNCTIONS}
      dpkg-deb --raw-extract ${original} $work; cd $work; rm -f DEBIAN/md5sums
      sed -i "/^Version/s/$/+$release/; /^Depends/s/ (= [^)]*)//g" DEBIAN/control
      ${edit}
      cd /given/repository; dpkg-deb -Znone --build $work ${name}.deb; rm -r $work
      { dpkg-deb --field ${name}.deb; stat --printf 'Filename: %n\\nSize: %s\\n' ${name}.deb
        printf 'SHA256: %.64s\\n\\n' "$(sha256sum ${name}.deb)"; } > ${name}.entry
      cat *.entry > Packages`,
    );
  }
}
