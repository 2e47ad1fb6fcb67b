/**
 * Goal: locks and registrations survive intermittent failures of the store. Method: a fake store with scripted
 * responses.
 */
import { expect, test } from 'vitest';
import { acquireLock, Held, KvError, Service, type RecipeClient } from '../../src/index.js';
import { ambientOf } from '../ambient.js';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const broken = (): KvError =>
  new KvError('connectionLost', 'the connection broke', { outcome: 'unknown', grpcCode: 14 });
const refused = (): KvError =>
  new KvError('permissionDenied', 'etcdserver: permission denied', { outcome: 'definite' });

/** Scripted responses, in order. An error rejects the call, and the last response repeats. */
class Answers {
  readonly #answers: readonly unknown[];
  calls = 0;

  constructor(...answers: readonly unknown[]) {
    this.#answers = answers;
  }

  next(): Promise<unknown> {
    const answer = this.#answers[Math.min(this.calls, this.#answers.length - 1)];
    this.calls += 1;
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
  }
}

class FakeLease {
  readonly id = 7n;
  readonly end = new AbortController();
  readonly signal = this.end.signal;
  close(): Promise<void> {
    this.end.abort(new KvError('closed', 'closed', { outcome: 'definite' }));
    return Promise.resolve();
  }
}

interface Store {
  readonly get?: Answers;
  readonly transact?: Answers;
  readonly put?: Answers;
  /** If true, the key is deleted as soon as it is watched. */
  readonly isStolen?: boolean;
  readonly leases?: FakeLease[];
}

function clientOf(store: Store): RecipeClient {
  const kv = {
    get: () => store.get?.next(),
    transact: () => store.transact?.next(),
    put: () => store.put?.next(),
    async *watch(_keys: unknown, { signal }: { readonly signal: AbortSignal }) {
      if (store.isStolen === true) yield { events: [{}] };
      await new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          reject(signal.reason as Error);
        });
      });
    },
  };
  const lease = {
    session: () => {
      const session = new FakeLease();
      store.leases?.push(session);
      return Promise.resolve(session);
    },
  };
  // Every delay ends in the next event-loop iteration.
  const clock = {
    monotonicMs: () => 0,
    after: (_delayMs: number, callback: () => void) => {
      const immediate = setImmediate(callback);
      return {
        cancel: () => {
          clearImmediate(immediate);
        },
      };
    },
  };
  const raw = ambientOf(clock);
  return { kv: { ...kv, ambient: raw }, lease, raw } as unknown as RecipeClient;
}

const held = (store: Store, lease = new FakeLease()): Held =>
  new Held(clientOf(store), { key: 'lock/7', lease, createRevision: 1 }, false);

test('H-L: whose key was deleted is told, also when the store cannot be asked at first', async () => {
  const get = new Answers(broken(), broken(), { kvs: [], revision: 3 });
  const lock = held({ get, isStolen: true });
  await expect.poll(() => lock.signal.aborted).toBe(true);
  expect(lock.signal.reason).toMatchObject({ code: 'lost' });
  expect(get.calls).toBe(3);
});

test('under a lease that lives on, a release whose answer was lost is sent again: others wait for it', async () => {
  const transact = new Answers(broken(), { succeeded: false, results: [] });
  await held({ transact }).release();
  expect(transact.calls).toBe(2);
});

test('a release ends with the lease, whether or not the store is there', async () => {
  const lease = new FakeLease();
  const releasing = held({ transact: new Answers(broken()) }, lease).release();
  await settled();
  await lease.close();
  await releasing;
});

test('a release that was refused may be asked for again', async () => {
  const transact = new Answers(refused(), { succeeded: true, results: [] });
  const lock = held({ transact });
  await expect(lock.release()).rejects.toMatchObject({ code: 'permissionDenied' });
  await lock.release();
  expect(transact.calls).toBe(2);
});

test('a registration that the store refuses later says so', async () => {
  const leases: FakeLease[] = [];
  const client = clientOf({ put: new Answers({}, refused()), leases });
  await using registration = await new Service(client, 'svc').register({ address: 'h:1' });
  leases[0]?.end.abort(new KvError('leaseLost', 'lost', { outcome: 'unknown' }));
  expect(await registration.refused).toMatchObject({ code: 'permissionDenied' });
});

test('who begins to listen in the moment in which the loss is found out hears of it', async () => {
  const lease = new FakeLease();
  let late = lease.signal;
  const lock = held({}, Object.create(lease, { signal: { get: () => late } }) as FakeLease);
  late = AbortSignal.abort(new KvError('leaseLost', 'ran out', { outcome: 'definite' }));
  await new Promise((resolve) => {
    lock.signal.addEventListener('abort', resolve);
  });
  expect(lock.isHeld).toBe(false);
});

test('who waits takes a new lease and a new place when an outage has outlasted them', async () => {
  const leases: FakeLease[] = [];
  const place = { succeeded: true, revision: 5, results: [] };
  // Another caller is ahead for as long as the first lease lives.
  const key = new TextEncoder().encode('jobs/7');
  const own = { key, keyText: () => 'jobs/7', lease: 7n, createRevision: 5 };
  const ahead = { kvs: [own, { key, lease: 8n }], revision: 6 };
  const get = new Answers(ahead, { kvs: [own], revision: 9 });
  const waiting = acquireLock(
    clientOf({ transact: new Answers(broken(), place), get, leases }),
    'jobs',
  );
  await expect.poll(() => get.calls).toBe(1);
  leases[0]?.end.abort(new KvError('leaseLost', 'ran out', { outcome: 'definite' }));
  expect((await waiting).isHeld).toBe(true);
  expect(leases).toHaveLength(2);
});
