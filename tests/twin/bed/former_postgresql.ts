/** The packages of PostgreSQL that a host has kept from Debian 12. @module */
import { folderOf, infoAt } from "../../../mod/host/linux/fs/files.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { provideDebianRoot } from "./debian_root.ts";

const PACKAGES = "postgresql-15 postgresql-client-15 libicu72 libldap-2.5-0 libllvm14";

/** Uses lists of its own, and the root's keys, so this machine's release does not matter. */
const DOWNLOAD = `work=$(mktemp -d "$1.XXXXXX"); trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/packages"; cd "$work/packages"
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -m1 '/debian/$')
echo "deb [signed-by=$2/usr/share/keyrings/debian-archive-keyring.gpg]" \\
  "$mirror bookworm main" > ../sources.list
get() {
  apt-get -q -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::Cache=$work" \\
    -o "Dir::State::Lists=$work/lists" -o Dir::State::Status=/dev/null -o APT::Sandbox::User=root "$@"
}
get update; get download ${PACKAGES}
mv -T "$work/packages" "$1"`;

/** Returns the folder with the packages, which is kept next to the hosts' root. */
export async function provideFormerPostgreSql(): Promise<string> {
  const root = await provideDebianRoot();
  const folder = `${folderOf(root)}/postgresql-15`;
  if (infoAt(folder) === null) await must("sh", "-ec", DOWNLOAD, "sh", folder, root);
  return folder;
}
