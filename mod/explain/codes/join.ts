/** Explains the codes `join.…`. @module */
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
    "the nodes encrypt their traffic with a new key",
    "an administrator ran pentad join renew-key",
    NORMAL,
  ],
  "join.key-strange": [
    "this node cannot decrypt messages from the other nodes, so they consider it down",
    "it was off while the cluster key was renewed",
    "on this node, run pentad leave, then let it join again",
  ],
  "join.denied": [
    "a host asked to join, and was refused; nothing was changed in the cluster",
    "a used or expired ticket, a name that is already taken, or another version of pentad",
    "fix the reported problem and join again with a new ticket",
  ],
  "join.failed": [
    "this host is still not a member; the cluster is unchanged",
    "the cluster refused it, or could not be reached",
    "fix the reported problem and join again",
  ],
  "join.learner": [
    "a new node is receiving the configuration and has no vote yet",
    "it has just joined the cluster",
    "nothing: it gets its vote as soon as it has caught up",
  ],
  "join.promoted": [
    "the new node now counts toward the quorum",
    "it has received the whole configuration",
    NORMAL,
  ],
  "join.degraded": [
    "a join or a renewal of the cluster key has not finished",
    "a member that must take part is offline",
    "bring that member back; pentad events --stream join shows what is missing",
  ],
  "join.bad-ticket": [
    "the cluster does not accept the ticket; nothing was changed on this node",
    "it was used before, has expired, or part of it was lost when it was copied",
  ],
  "join.refused": [
    "the members responded but did not accept this host",
    "the name or address is taken, the versions are incompatible, or there is no quorum",
  ],
  "join.already-member": [
    "a host belongs to one cluster at a time; nothing was changed",
    "the state directory describes a member of a cluster",
  ],
  "join.not-a-member": [
    "the daemon is running but does not belong to a cluster",
    "this host has not joined a cluster yet, or has left it",
  ],
  "join.last-member": [
    "the configuration would be lost with the last voter",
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
    "it was removed while it was off or cut off",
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
    "no SSH key there, a wrong password, or PermitRootLogin no",
  ],
  "join.no-way": [
    "no SSH connection was possible; nothing was changed",
    "a mistyped name, a firewall, or no sshd",
  ],
  "join.far-side": [
    "the login worked, but pentad on the other host did not respond as expected",
    "the program or its daemon is missing or not running there",
  ],
  "join.key-in-use": [
    "some members already use the new key, so there is no way back",
    "the renewal has gone too far to be cancelled",
  ],
  "join.key-waits": [
    "both keys stay valid until every member has the new one",
    "a member is off or cut off",
  ],
  "join.no-ssh-key": [
    "the nodes of this cluster joined without SSH, so there is no key to renew",
    "all of them joined with a ticket",
  ],
  "join.no-such-ticket": [
    "this node has no valid ticket with that id",
    "it was used, has expired, or was created on another node",
  ],
  "join.precondition": [
    "the hosts were compared before anything was changed, and are not compatible",
    "the same name or address on both, another version, or clocks that differ",
  ],
  "join.deploy": [
    "the other host could not be set up completely",
    "a full disk, insufficient permissions, or a lost connection",
  ],
  "join.copy": [
    "this host is a member, but has not received the whole configuration yet",
    "a lost connection, or a full disk",
  ],
};
