/**
 * A crash test for any backend. A child process runs `writeForEver`, and `surviveKills` repeatedly kills it at random
 * points and reopens the same files. The store must lose nothing that the child reported as durable, and must never
 * hold part of an entry: it must equal the model at exactly the consistent index that it recovers.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Backend } from '../backend/backend.js';
import { valueOf } from '../codec/record.js';
import type { Revision } from '../model.js';
import { MvccStore } from '../store.js';
import { NaiveModel } from './naive-model.js';
import { applyEntries, modelEntries } from './workload.js';

/** Applies entries, and reports each index that is committed or durable on stdout, until the process is killed. */
export async function writeForEver(backend: Backend): Promise<never> {
  const report = (line: string): number => writeSync(1, `${line}\n`);
  const store = await MvccStore.open(backend, {
    limits: { compactionRecordsMax: 50, commitBatchesMax: 4 },
  });
  let { index } = store.consistentIndex;
  report(`open ${index}`);
  for (let batch = 1; ; batch++) {
    const next = index + 1 + (batch % 7);
    applyEntries(store, index, next);
    index = next;
    report(`committed ${index}`);
    if (batch % 3 === 0) store.compactSlice();
    if (batch % 11 === 0) store.reclaimSlice();
    if (batch % 20 === 0) {
      void store.checkpoint().then((durable) => report(`durable ${durable.index}`));
    }
    if (batch % 5 === 0) await nextTurn();
    await store.gate();
  }
}

export interface KillOptions {
  /** The path of a script that calls `writeForEver` on the store whose path is its first argument. */
  readonly program: string;
  readonly path: string;
  readonly open: (path: string) => Promise<Backend>;
  readonly rounds: number;
  /** The seed that determines when each child process is killed. */
  readonly seed: number;
}

/**
 * Runs the rounds of killing and reopening. Rejects with an AssertionError at the first difference between the store
 * and the model.
 */
export async function surviveKills(options: KillOptions): Promise<void> {
  const { program, path, open, rounds, seed } = options;
  const model = new NaiveModel();
  let applied = 0;
  for (let round = 0; round < rounds; round++) {
    // The rounds are spread over the child's first 331 lines whatever the seed, so that some kill it early and some late.
    const durable = await runAndKill(program, path, 1 + ((seed + 127 * round) % 331));
    const store = await MvccStore.open(await open(path), { verify: true });
    const { index } = store.consistentIndex;
    const known = Math.max(durable, applied);
    ok(index >= known, `round ${round}: entry ${known} was durable, and ${index} is the last`);
    modelEntries(model, applied, index);
    applied = index;
    compare(store, model);
    if (index > 0) {
      const last = store.bucket('lease').get(Uint8Array.from(Buffer.from('last')));
      strictEqual(last && Buffer.from(last).toString(), `${index}`);
    }
    deepStrictEqual(store.verify(), []);
    await store.close();
  }
  ok(applied > 0, 'entries were applied');
}

/**
 * Starts the child process, and kills it once it has printed `lines` lines. Returns the last durable index that it
 * reported.
 */
async function runAndKill(program: string, path: string, lines: number): Promise<number> {
  const running = spawn(process.execPath, [program, path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let seen = 0;
  let durable = 0;
  for await (const line of createInterface(running.stdout)) {
    const [what, number] = line.split(' ');
    if (what === 'durable') durable = Number(number);
    if (++seen === lines) running.kill('SIGKILL');
  }
  if (running.exitCode === null && running.signalCode === null) await once(running, 'exit');
  strictEqual(running.signalCode, 'SIGKILL');
  return durable;
}

function compare(store: MvccStore, model: NaiveModel): void {
  strictEqual(store.revision, model.revision);
  strictEqual(store.compactRevision, model.compactRevision);
  for (let at = Math.max(1, model.compactRevision); at <= model.revision; at++) {
    const pairs = model.read({ type: 'all' }, at);
    ok(typeof pairs !== 'string', `the model has revision ${at}`);
    const expected = pairs.map((pair) => `${pair.key}=${pair.value}@${pair.modRevision}`);
    deepStrictEqual(pairsAt(store, at as Revision), expected);
  }
}

function pairsAt(store: MvccStore, revision: Revision): string[] {
  const view = store.read(revision);
  ok(view.type === 'view', `revision ${revision} can be read`);
  const cursor = view.cursor({ type: 'all' }, { keysOnly: false });
  const found: string[] = [];
  while (!cursor.done) {
    for (const pair of cursor.next(1000)) {
      found.push(
        `${pair.key}=${Buffer.from(valueOf(pair)).toString('latin1')}@${pair.modRevision}`,
      );
    }
  }
  return found;
}
