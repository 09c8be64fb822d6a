/** Explanations for the codes of the verdict on a resource, and of the moves that it refuses. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const PROTECTION: Explanations = {
  "ha.protected": [
    "if its host is lost, the cluster can prove that, and a node that is ready takes over",
    "the other nodes have a quorum, and one of them has everything that the resource needs",
    NORMAL,
  ],
  "ha.unprotected": [
    "if its host is lost now, the resource stays down until an administrator acts",
    "a missing third vote or watchdog; or the other nodes are away, excluded by a rule, or lack a " +
    "program, a current copy or memory",
    "pentad status names the cause and the remedy; if one node is all that you want, pin the " +
    "resource to it with pentad ha rules add",
  ],
  "ha.protection-unknown": [
    "a takeover would be tried, but nothing shows that it would work",
    "a part of the service could not be inspected, the other node has only just started or runs " +
    "an older version, or this node has no quorum",
    "apply the fix that pentad status prints, here or on the other node",
  ],
  "ha.not-ready": [
    "the move would have stopped a resource that could not start again there; nothing was changed",
    "the node lacks a program, a unit, an image, an interface or a current copy, or fails a check",
  ],
  "ha.pinned": [
    "the resource goes down with its host, and returns with it; this is no warning",
    "a strict node-affinity rule names one node",
    "to protect it, allow another node with pentad ha rules set",
  ],
  "ha.not-running": [
    "the resource, or a member of its group, should run but does not",
    "it is starting or moving, it has failed, or it waits for something",
    "see pentad ha log ID",
  ],
  "ha.unmanaged": [
    "no node would take the resource over; this is no warning",
    "an administrator has stopped, disabled or removed it, or has set it to ignored",
    "to run and protect it, run pentad ha start ID",
  ],
};
