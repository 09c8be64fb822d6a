/** A file server that holds restic's repositories, and that root on each node reaches by SFTP. @module */
import { APT } from "../actions/action.ts";
import { type Bed, finishAll } from "./bed.ts";

/** The server is the bed's client. */
export const BACKUP_HOST = "client";
/** This is a file system of its own, which {@link SCRIPTS} can fill. */
export const BACKUP_FOLDER = "/srv/nas";

/** These run on {@link BACKUP_HOST}. */
export const SCRIPTS = {
  fill: `mount -o remount,size=$(df -k --output=used ${BACKUP_FOLDER} | tail -n 1 | xargs)k \\
    ${BACKUP_FOLDER}`,
  makeRoom: `mount -o remount,size=4G ${BACKUP_FOLDER}`,
  stop: "systemctl stop ssh",
  start: "systemctl reset-failed ssh || :; systemctl start ssh",
} as const;

/** A trial mounts an image, so its host needs this before each boot. */
export const LOOP_DEVICES = `[ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237
for n in $(seq 0 255); do [ -e /dev/loop$n ] || mknod /dev/loop$n b 7 $n; done`;

const INSTALL_SERVER = `${APT} openssh-server
useradd -m nas; mount -m -t tmpfs -o size=4G,uid=nas,mode=700 tmpfs ${BACKUP_FOLDER}
ssh-keygen -qt ecdsa -N '' -f /given/nas_key
install -Dm 644 /given/nas_key.pub /home/nas/.ssh/authorized_keys; chown -R nas: /home/nas
echo "${BACKUP_HOST} $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /given/nas_host
${SCRIPTS.start}`;

const INSTALL_CLIENT = `${APT} restic openssh-client
install -Dm 600 /given/nas_key /root/.ssh/id_ecdsa; cp /given/nas_host /etc/ssh/ssh_known_hosts`;

/** Returns a repository's name, as restic takes it. */
export function nameRepository(name: string): string {
  return `sftp:nas@${BACKUP_HOST}:${BACKUP_FOLDER}/${name}`;
}

/** Starts the server, and installs restic on the nodes that are on, and on any that replaces one. */
export async function openBackupServer(bed: Bed): Promise<void> {
  await bed.shell(BACKUP_HOST, INSTALL_SERVER);
  bed.provisioning.push(INSTALL_CLIENT);
  await finishAll(bed.liveNodes.map((node) => bed.shell(node, INSTALL_CLIENT)));
}
