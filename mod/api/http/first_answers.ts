/**
 * Gives a retried change the response of its first successful attempt, on every route. The cluster
 * already applies a transaction only once, but a route's checks would find what the first attempt
 * left, and some changes, such as a new ticket, are not transactions.
 *
 * @module
 */

/** Maximum number of responses that are kept; a further one displaces the oldest. */
export const ANSWERS_MAX = 1024;
/** Maximum length of all their bodies together. */
export const ANSWER_CHARACTERS_MAX = 4 * 1024 * 1024;

interface Answer {
  readonly text: string;
  readonly status: number;
  readonly headers: [string, string][];
}

/**
 * A JSON response that has not been built yet, for the routes that are called most often. The server
 * adds its own headers first, because the runtime builds a changed response twice.
 */
export interface JsonReply {
  readonly text: string;
  readonly status: number;
  readonly etag: string;
}

type Attempt = () => Promise<Response | JsonReply> | Response;

/** The responses to the most recent successful changes that came with an `Idempotency-Key`. */
export class FirstAnswers {
  readonly #answers = new Map<string, Answer>();
  /** The attempts in progress; the limit on concurrent changes bounds their number. */
  readonly #running = new Map<string, Promise<Answer>>();
  #characters = 0;

  /**
   * Returns the response to the request that `key` identifies. Calls `attempt` unless an earlier one
   * has succeeded or is still running. A refusal is not kept, because its cause may pass.
   */
  async answer(key: string, attempt: Attempt): Promise<Response> {
    const { text, status, headers } = this.#answers.get(key) ?? await this.#once(key, attempt);
    return new Response(text === "" ? null : text, { status, headers });
  }

  #once(key: string, attempt: Attempt): Promise<Answer> {
    const running = this.#running.get(key) ??
      this.#run(key, attempt).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    return running;
  }

  async #run(key: string, attempt: Attempt): Promise<Answer> {
    const answer = await answerOf(await attempt());
    if (answer.status >= 300 || answer.text.length > ANSWER_CHARACTERS_MAX) return answer;
    this.#answers.set(key, answer);
    this.#characters += answer.text.length;
    for (const [oldest, { text }] of this.#answers) {
      if (this.#answers.size <= ANSWERS_MAX && this.#characters <= ANSWER_CHARACTERS_MAX) break;
      this.#answers.delete(oldest);
      this.#characters -= text.length;
    }
    return answer;
  }
}

async function answerOf(reply: Response | JsonReply): Promise<Answer> {
  if (reply instanceof Response) {
    return { text: await reply.text(), status: reply.status, headers: [...reply.headers] };
  }
  const { text, status, etag } = reply;
  return { text, status, headers: [["ETag", etag], ["Content-Type", "application/json"]] };
}
