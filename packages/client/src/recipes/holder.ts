/** Names the holder of a lock, or the leader of an election, in the error of a caller whose wait has timed out. */
import { KvError } from '../calls/errors.js';
import type { WaitLimits } from '../calls/wait.js';
import type { KeyValue } from '../data/key-value.js';
import { lockNameOf } from './lock-inspector.js';
import { readWaiters, waiterTest, type Blockers } from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';

/** The caller's time is up already, so the read gets little more. */
const READ_MS_MAX = 500;
const VALUE_LENGTH_MAX = 200;

/** Settles as `waiting` does. If that times out behind another caller, the error says who is first in the wait queue. */
export async function namingHolder<T>(
  client: RecipeClient,
  blockers: Blockers,
  { signal }: WaitLimits,
  waiting: Promise<T>,
): Promise<T> {
  try {
    return await waiting;
  } catch (error) {
    // The reason of the caller's signal may be the timeout of another wait.
    const isBusy = error instanceof KvError && error.reason === 'busy' && error !== signal?.reason;
    if (!isBusy) throw error;
    const front = await readFront(client, blockers);
    if (front === undefined) throw error;
    const { text, ...known } = explain(front);
    throw new KvError(error.code, `${error.message}: ${text}`, {
      outcome: error.outcome,
      reason: 'busy',
      ...known,
    });
  }
}

interface Front {
  /** The oldest key for which this library waits. */
  readonly first: KeyValue;
  /** A still older key below the name. etcd's clients and kvctl wait for such a key, although this library does not. */
  readonly older?: KeyValue;
}

async function readFront(client: RecipeClient, blockers: Blockers): Promise<Front | undefined> {
  const { name, folders } = blockers;
  const settings = { timeoutMs: READ_MS_MAX };
  const isWaiter = waiterTest(blockers);
  // The callers of a read-write lock, which has folders, all follow the rule of this library.
  const mayBlock = folders.includes('') ? (): boolean => true : isWaiter;
  try {
    const { waiters, revision } = await readWaiters(client, name, 1, settings, mayBlock);
    const [oldest] = waiters;
    if (oldest === undefined) return undefined;
    if (isWaiter(oldest)) return { first: oldest };
    const [first] = (await readWaiters(client, name, 1, { ...settings, revision })).waiters;
    return first && { first, older: oldest };
  } catch {
    // The timeout is reported without the holder.
    return undefined;
  }
}

/** Names a holder only if the keys show that it is one, whichever client it uses. */
function explain({ first, older }: Front): { readonly text: string } & Pick<KvError, 'holder'> {
  const key = first.keyText();
  if (lockNameOf(key, first.lease) === undefined)
    return { text: `it is blocked by the key ${JSON.stringify(key)}, which has a lease` };
  const caller = describeCaller(first);
  if (older === undefined)
    return { text: `it is held by ${caller}`, holder: { key, value: first.text() } };
  return {
    text: `the first caller is ${caller}, and it may itself be waiting for the older key ${JSON.stringify(older.keyText())}`,
  };
}

function describeCaller(kv: KeyValue): string {
  const lease = `lease ${kv.lease.toString(16)}`;
  const value = kv.text();
  if (value === '') return `${lease}, which has stored no \`value\``;
  const shown = value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}…` : value;
  return `${JSON.stringify(shown)} (${lease})`;
}
