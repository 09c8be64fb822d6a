/**
 * The demo's resource: a web server that counts its visitors in a file on "shared storage", and
 * also logs there the times at which it is running, so that two concurrent instances cannot go
 * unnoticed.
 *
 * @module
 */

/** The pentad subcommand that starts the web server. */
export const WEB_SERVER = "demo-server";
const NOTE_MS = 50;
/**
 * Prefix of messages that report a violated guarantee, as opposed to a failure that a slow host
 * could cause.
 */
export const BROKEN = "Broken promise: ";

/** The web server's response to each visitor. */
export interface Answer {
  readonly node: string;
  /** Identifies the web server process that answered. */
  readonly token: string;
  readonly visits: number;
}

/** Serves at `address` (`HOST:PORT`) until the process is killed; `folder` is shared. */
export async function serveWeb([address = "", folder = ""]: readonly string[]): Promise<number> {
  const { hostname, port } = new URL(`http://${address}`);
  const node = Deno.env.get("PENTAD_NODE_NAME") ?? "?";
  const token = crypto.randomUUID().slice(0, 8);
  const note = () => {
    const line = `${Date.now()} ${node} ${token}\n`;
    Deno.writeTextFileSync(`${folder}/journal`, line, { append: true });
  };
  const server = Deno.serve({ hostname, port: Number(port), onListen: note }, () => {
    const answer: Answer = { node, token, visits: count(`${folder}/counter`) };
    return Response.json(answer);
  });
  setInterval(note, NOTE_MS);
  await server.finished;
  return 0;
}

function count(path: string): number {
  let before = 0;
  try {
    before = Number(Deno.readTextFileSync(path));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  Deno.writeTextFileSync(path, String(before + 1));
  return before + 1;
}

/** Returns one sentence for each pair of web server instances that ran at the same time. */
export function overlaps(folder: string): readonly string[] {
  return overlapsIn(Deno.readTextFileSync(`${folder}/journal`));
}

/**
 * Like {@link overlaps}, but takes the text of the journal in which the web servers record when
 * they run.
 */
export function overlapsIn(journal: string): readonly string[] {
  const spans = new Map<string, { node: string; first: number; last: number }>();
  for (const line of journal.trim().split("\n")) {
    const [time, node, token] = line.split(" ");
    if (!time || !node || !token) continue;
    const span = spans.get(token) ?? { node, first: Number(time), last: 0 };
    spans.set(token, { ...span, last: Number(time) });
  }
  const ordered = [...spans.values()].sort((a, b) => a.first - b.first);
  return ordered.flatMap((span, at) => {
    const next = ordered[at + 1];
    return next && next.first <= span.last
      ? [`${span.node} and ${next.node} ran at the same time`]
      : [];
  });
}
