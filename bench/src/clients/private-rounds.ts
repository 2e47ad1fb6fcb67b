/** Plays rounds at the same time, each on a private host of its own. */
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { deserialize } from 'node:v8';
import { ROOT, spawnOnPrivateHost } from '@kv/harness';
import type { Outcome, Plan } from './round.js';

const PROGRAM = join(ROOT, 'bench/dist/clients/main.js');

class PrivateRound implements AsyncDisposable {
  readonly #child: ReturnType<typeof spawnOnPrivateHost>;
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #closed: Promise<unknown>;
  #errors = '';

  constructor(plan: Plan) {
    this.#child = spawnOnPrivateHost(PROGRAM, [JSON.stringify(plan)]);
    this.#closed = once(this.#child, 'close');
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on('data', (text: Buffer) => (this.#errors += text.toString()));
  }

  async nextLine(): Promise<string> {
    const { value } = await this.#lines.next();
    if (value !== undefined) return value;
    await this.#closed;
    throw new Error(this.#errors);
  }

  async play(): Promise<Outcome> {
    this.#child.stdin.write('\n');
    return deserialize(Buffer.from(await this.nextLine(), 'base64')) as Outcome;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.stdin.end();
    await this.#closed;
  }
}

/** No fault begins until all rounds have started their programs, which takes most of the CPU time. */
export async function playTogether(plans: readonly Plan[]): Promise<Outcome[]> {
  await using stack = new AsyncDisposableStack();
  const rounds = plans.map((plan) => stack.use(new PrivateRound(plan)));
  await Promise.all(rounds.map((round) => round.nextLine()));
  return await Promise.all(rounds.map((round) => round.play()));
}
