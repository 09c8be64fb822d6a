/** Gives the NFS servers of both hosts one name. Pure. @module */

export const DROP_IN = "/etc/systemd/system/nfs-server.service.d/pentad.conf";

/**
 * A client reclaims its locks only from a server with the same scope, which the kernel takes from
 * the host name of the process that starts it.
 */
export function formatNameDropIn(name: string): string {
  const start = `unshare --uts sh -c 'hostname ${name} && exec /usr/sbin/rpc.nfsd'`;
  return "# Written by pentad protect: NFS clients see the same server on both hosts.\n" +
    `[Service]\nExecStart=\nExecStart=/usr/bin/${start}\n`;
}
