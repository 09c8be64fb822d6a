/** Replaces the API's thread: reports that it is ready, and then dies from an error. */
import type { ToNode } from "../../../mod/api/thread/messages.ts";

const scope = globalThis as unknown as {
  onmessage: (() => void) | null;
  postMessage(message: ToNode): void;
};

scope.onmessage = () => {
  scope.onmessage = null;
  scope.postMessage({ kind: "listening", address: null });
  const call = { part: "node", name: "note", args: ["it serves"] } as const;
  scope.postMessage({ kind: "call", id: 1, call });
  setTimeout(() => {
    throw new Error("A fault of its own");
  }, 0);
};
