/** A typical application: loops that use the client until it closes, and a report of which of them do not work. */
import type { Cache, Client } from '@kv/client';

const later = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve(undefined);
    signal.addEventListener('abort', resolve, { once: true });
  });

export class Application {
  readonly client: Client;
  readonly name: string;
  readonly #ttlSeconds: number;
  readonly #cache: Cache;
  readonly #ended: string[] = [];
  #leads = false;
  #leader: string | undefined;
  #instances = 0;
  /** Revisions at which it wrote last under the lock, and of the last message it saw. */
  #lockedAt = 0;
  #toldAt = 0;
  #asked: { readonly revision: number; readonly published: number } | undefined;

  constructor(client: Client, name: string, ttlSeconds: number) {
    this.client = client;
    this.name = name;
    this.#ttlSeconds = ttlSeconds;
    this.#cache = client.cache({ prefix: 'config/' });
    this.#run('lock', () => this.#lock());
    this.#run('election', () => this.#lead());
    this.#run('observer', () => this.#observe());
    this.#run('queue', () => this.#work());
    this.#run('topic', () => this.#listen());
    this.#run('service', () => this.#register());
    this.#run('instances', () => this.#follow());
  }

  #run(what: string, loop: () => Promise<void>): void {
    loop().then(
      () => this.#ended.push(`${this.name}: ${what} ended`),
      (error: unknown) => this.#ended.push(`${this.name}: ${what}: ${String(error)}`),
    );
  }

  async #lock(): Promise<void> {
    for (;;) {
      const lock = await this.client.lock('shop/lock', { ttlSeconds: this.#ttlSeconds });
      await lock.put('shop/till', `${lock.token} ${this.name}`).then(
        ({ revision }) => (this.#lockedAt = revision),
        () => undefined, // The lock was lost meanwhile, or the store does not respond.
      );
      await this.client.raw.pause(1_000);
      await lock.release();
    }
  }

  async #lead(): Promise<void> {
    const options = { ttlSeconds: this.#ttlSeconds };
    for await (const term of this.client.election('lead').terms(this.name, options)) {
      this.#leads = true;
      await later(term.signal);
      this.#leads = false;
    }
  }

  async #observe(): Promise<void> {
    for await (const leader of this.client.election('lead').observe())
      this.#leader = leader === undefined ? undefined : Buffer.from(leader.value).toString();
  }

  async #work(): Promise<void> {
    for await (const job of this.client.queue('work').consume({ ttlSeconds: this.#ttlSeconds }))
      await job.done().catch(() => undefined); // The job returns to the queue.
  }

  async #listen(): Promise<void> {
    for await (const { revision } of this.client.topic('news').subscribe()) this.#toldAt = revision;
  }

  async #register(): Promise<void> {
    const address = `${this.name}:1`;
    const options = { address, ttlSeconds: this.#ttlSeconds };
    const registration = await this.client.service('svc').register(options);
    throw await registration.refused;
  }

  async #follow(): Promise<void> {
    for await (const endpoints of this.client.service('svc').watch())
      this.#instances = endpoints.length;
  }

  /** Something to do for each loop. */
  async #ask(): Promise<{ readonly revision: number; readonly published: number }> {
    await this.client.queue('work').add(`last of ${this.name}`);
    const published = await this.client.topic('news').publish(`last of ${this.name}`);
    const { revision } = await this.client.kv.put('config/last', this.name);
    return { revision, published };
  }

  /**
   * Returns what does not work, given the number of applications. It gives each loop a task, and later calls check the
   * same tasks until they are done.
   */
  async complaints(applicationCount: number): Promise<readonly string[]> {
    const { revision, published } = (this.#asked ??= await this.#ask());
    const leader = (await this.client.election('lead').leader())?.value;
    const leaderName = leader === undefined ? undefined : Buffer.from(leader).toString();
    const jobCount = await this.client.queue('work').size();
    const wrong = [...this.#ended];
    const expect = (isRight: boolean, what: string): void => {
      if (!isRight) wrong.push(`${this.name}: ${what}`);
    };
    const { state, revision: cached } = this.#cache;
    expect(this.#lockedAt > revision, 'has no lock');
    expect(leaderName !== undefined, 'nobody leads');
    expect(this.#leads === (leaderName === this.name), `${leaderName} leads, and not only`);
    expect(this.#leader === leaderName, `takes ${this.#leader} for the leader ${leaderName}`);
    expect(cached >= revision, `cache ${state} at ${cached}`);
    expect(this.#toldAt >= published, 'does not hear the topic');
    expect(this.#instances === applicationCount, `sees ${this.#instances} instances`);
    expect(jobCount === 0, `${jobCount} jobs are left`);
    if (wrong.length === 0) this.#asked = undefined;
    return wrong;
  }
}

/**
 * Returns the writes in the whole history that were made under the lock by a client that did not hold it at that
 * revision. The holder is the client that has been in the wait queue longest.
 */
export async function lockViolations(client: Client): Promise<readonly string[]> {
  const { revision: last } = await client.kv.put('shop/end', '');
  const line = new Map<string, number>();
  const wrong: string[] = [];
  for await (const { events } of client.watch({ prefix: 'shop/' }, { startRevision: 1 })) {
    for (const { type, kv } of events) {
      const key = kv.keyText();
      if (key.startsWith('shop/lock/')) {
        if (type === 'put') line.set(key, kv.createRevision);
        else line.delete(key);
      }
      if (key !== 'shop/till') continue;
      const holder = Math.min(...line.values());
      if (Number(kv.text().split(' ')[0]) !== holder)
        wrong.push(`revision ${kv.modRevision}: "${kv.text()}" wrote, and ${holder} had the lock`);
    }
    if ((events.at(-1)?.kv.modRevision ?? 0) >= last) break;
  }
  return wrong;
}
