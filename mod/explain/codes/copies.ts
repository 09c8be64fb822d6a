/** Explanations for the codes related to scheduled copies. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const COPIES: Explanations = {
  "storage.copy-fault": [
    "this node is not creating or receiving new snapshots; its existing data remains usable " +
    "(see pentad disk list)",
    "a program is missing, the path is not a subvolume or thin volume, the file system is full " +
    "or not mounted, or root cannot log in to the other node over SSH",
    "fix the reported problem; pentad retries every 30 seconds",
  ],
  "storage.copy-kept": [
    "the node had the current data when it failed, and another node took over from an older " +
    "snapshot; the newer data is preserved read-only in the reported directory and is never used",
    "a takeover that stayed within the data loss limit, or one that an administrator requested",
    "copy what you need from the preserved data, then remove it with btrfs subvolume delete " +
    "or lvremove",
  ],
  "storage.copy-refused": [
    "the resource will not start on this node, because using its copy would exceed the " +
    "permitted data loss",
    "the node with the current data is down, and the last snapshot received from it is too old",
    "bring that node back to avoid losing data, or accept the loss as described in docs/disks.md",
  ],
  "storage.copy-taken-over": [
    "the resource continues with this node's copy, and this node now sends snapshots to the others",
    "the resource was moved, or its previous node is down; the event shows what was lost",
    NORMAL,
  ],
  "storage.would-lose": [
    "nothing was changed: data written after the copy was made would be lost",
    "the node with the newest data has not sent it, because it is down or cut off",
  ],
  "storage.no-snapshot": [
    "nothing was changed",
    "the first transfer to that node is not complete, or another node took over from an older copy",
  ],
};
