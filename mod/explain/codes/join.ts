/** Explanations for the `join.*` codes. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const JOIN: Explanations = {
  "join.invited": [
    "anyone who has this ticket can use it once to join the cluster before it expires",
    "an administrator ran pentad join, or pentad join ticket new",
    "nothing; if you did not expect it, find the ticket with pentad join ticket list and revoke it",
  ],
  "join.revoked": [
    "the ticket can no longer be used to join",
    "an administrator ran pentad join ticket revoke",
    NORMAL,
  ],
  "join.key": [
    "the nodes now encrypt their traffic with a new key",
    "an administrator ran pentad join renew-key",
    NORMAL,
  ],
  "join.key-strange": [
    "this node cannot decrypt messages from the other nodes, so they consider it down",
    "this node was off when the cluster key was renewed",
    "on this node, run pentad leave, then let it join again",
  ],
  "join.denied": [
    "a host asked to join, and was refused; nothing was changed in the cluster",
    "a used or expired ticket, a name that is already taken, or a different version of pentad",
    "fix the reported problem and join again with a new ticket",
  ],
  "join.failed": [
    "this host is still not a member; the cluster is unchanged",
    "the cluster refused the host, or could not be reached",
    "fix the reported problem and join again",
  ],
  "join.learner": [
    "a new node is receiving the configuration and has no vote yet",
    "the node has just joined the cluster",
    "nothing: the node gets its vote once it has caught up, and its heartbeats arrive",
  ],
  "join.promoted": [
    "the new node now counts toward the quorum",
    "the node has received the whole configuration",
    NORMAL,
  ],
  "join.degraded": [
    "a join or a cluster key renewal has not finished",
    "a member that must take part is offline",
    "bring that member back; pentad events --stream join shows what is missing",
  ],
  "join.bad-ticket": [
    "the cluster does not accept the ticket; nothing was changed on this node",
    "the ticket has already been used, has expired, or was not copied completely",
  ],
  "join.refused": [
    "the members responded but did not accept this host",
    "the name or address is taken, the versions are incompatible, or there is no quorum",
  ],
  "join.already-member": [
    "a host belongs to one cluster at a time; nothing was changed",
    "the state directory shows that this host is already a cluster member",
  ],
  "join.not-a-member": [
    "the daemon is running but does not belong to a cluster",
    "this host has not joined a cluster yet, or has left it",
  ],
  "join.last-member": [
    "the configuration would be lost if the last voter left",
    "all other voters have left or were removed",
  ],
  "join.files-left": [
    "the cluster has removed this host, but the host still has its membership files",
    "a full or read-only disk, or wrong permissions",
  ],
  "join.held": [
    "a node can leave only when it is no longer running anything, so this node is still a member",
    "no other node may run these resources, or they cannot be stopped",
  ],
  "join.removed": [
    "the cluster continues without this node, which will never have a quorum again",
    "this node was removed while it was down or unreachable",
  ],
  "join.missing-program": [
    "joining over SSH needs the OpenSSH client on this host",
    "a minimal installation",
  ],
  "join.host-key": [
    "the other host's SSH key is unknown or has changed; nothing was sent",
    "a first connection, a reinstalled host, or a man-in-the-middle attack",
  ],
  "join.login": [
    "the other host responds but does not allow root to log in",
    "no authorized SSH key on that host, a wrong password, or PermitRootLogin no",
  ],
  "join.no-way": [
    "no SSH connection could be established; nothing was changed",
    "a mistyped name, a firewall, or no sshd",
  ],
  "join.far-side": [
    "the login worked, but pentad on the other host did not respond as expected",
    "pentad is not installed on that host, or its daemon is not running",
  ],
  "join.key-in-use": [
    "some members already use the new key, so the renewal cannot be rolled back",
    "the key renewal has progressed too far to be cancelled",
  ],
  "join.key-waits": [
    "both keys stay valid until every member has the new one",
    "a member is down or unreachable",
  ],
  "join.no-ssh-key": [
    "the nodes of this cluster joined without SSH, so there is no key to renew",
    "all nodes joined with a ticket",
  ],
  "join.no-such-ticket": [
    "this node has no valid ticket with that id",
    "the ticket has been used, has expired, or was created on another node",
  ],
  "join.precondition": [
    "a pre-join check found that the two hosts are incompatible; nothing was changed",
    "both hosts have the same name or address, or their versions or clocks differ",
  ],
  "join.deploy": [
    "the other host could not be set up completely",
    "a full disk, insufficient permissions, or a lost connection",
  ],
  "join.unfit-host": [
    "the dead member was not replaced, and no data on the new host was touched",
    "a package or a volume group is missing there, or the host still holds data",
  ],
  "join.copy": [
    "this host is a member, but has not received the whole configuration yet",
    "a lost connection, or a full disk",
  ],
};
