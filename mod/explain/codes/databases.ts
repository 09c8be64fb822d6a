/** Explanations for the codes related to single-writer databases. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const DATABASES: Explanations = {
  "ha.cannot-waive": ["nothing was changed", "the key is mistyped, or the finding is gone"],
  "ha.cannot-compare": [
    "the copies may or may not be equal",
    "the follower is away or behind, the writer has moved, or a long transaction holds a table",
  ],
  "ha.copies-differ": [
    "a move would change the database's answers, so it is not protected",
    "the follower has run statements in another time zone, or a change has bypassed replication",
  ],
  "ha.no-database": ["nothing was changed", "the name is mistyped, or the database was removed"],
  "ha.database-unready": [
    "a node could not run its instance as a writer or a follower, so nothing was added",
    "the database server or its agent is not installed on that node, or its data is not a " +
    "copy of the writer's",
  ],
  "ha.database-unreplicated": [
    "nothing was added: after a node failure, the next node would have started with old data",
    "a database agent was passed to pentad ha add, which does not set up followers",
  ],
  "ha.database-folder": [
    "nothing was changed: two servers would have written to the same files",
    "both resources specify the same directory, or neither specifies one",
  ],
  "ha.database-used": [
    "nothing was changed: if the database's entry in ha/databases were removed, the writer " +
    "could not hand over cleanly",
    "one of the database's resources is still running, or its state is unknown",
  ],
  "storage.database-alone": [
    "the database is working, but if the node named in the message fails, no writes are possible " +
    "until it returns",
    "the other nodes are down, or have not yet received all transactions",
    "bring those nodes back; they catch up automatically (check with pentad database list)",
  ],
  "ha.service-finding": [
    "the service keeps running, and pentad changes nothing by itself",
    "its disk is filling up, its hosts differ, or not all of it was observed",
    "do what the message says, or accept it with pentad protect NAME --waive KEY; the status as " +
    "JSON has the key",
  ],
  "storage.database-finding": [
    "the database keeps running, and pentad changes nothing by itself",
    "an update, a setting or a difference between its nodes needs attention",
    "do what the message says, or accept it with pentad database waive; pentad database list " +
    "shows its key",
  ],
  "storage.database-aside": [
    "the instance is stopped and its data is left untouched, because following the writer would " +
    "overwrite transactions that may have been confirmed",
    "the writer was restored from a backup, all nodes failed at once, or someone wrote to a follower",
    "choose which data to keep: pentad database use NAME --on NODE --accept-loss for this node's, " +
    "or pentad database overwrite NAME --on NODE --accept-loss for the writer's",
  ],
  "storage.database-current": [
    "the nodes named in the message have every confirmed transaction, so any of them can " +
    "become the writer",
    "a follower has caught up, or has fallen behind",
    NORMAL,
  ],
  "storage.database-fault": [
    "the database continues without this node's instance, which is not replicating and " +
    "cannot take over",
    "the database server fails to start, its package is missing, or it cannot reach the writer",
    "fix the reported problem; pentad retries every 10 seconds, and pentad database list shows " +
    "the result",
  ],
  "storage.database-refused": [
    "this node's instance cannot become the writer, because confirmed transactions would be lost",
    "the node with the newest data is down, or this instance was emptied, restored or promoted " +
    "manually",
    "bring that node back; if that is impossible, run pentad database use NAME --on NODE " +
    "--accept-loss",
  ],
};
