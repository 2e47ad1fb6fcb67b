/**
 * Applies seeded random changes to a store on an engine and to the reference backend of `@kv/mvcc/testing`. Both must
 * hold the same after each transaction, rollback and crash. A crash may lose only whole transactions that were
 * committed after the last checkpoint.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import type { Backend } from '@kv/mvcc';
import { MemoryBackend, type BackendHarness } from '@kv/mvcc/testing';

const STEPS = 60;
const BUCKET = 'rows';
const COMMIT_KEY = Buffer.from('commit');

/** Returns a random integer below the argument. */
type Choose = (below: number) => number;

export async function compareStores(
  { open, crash }: Pick<BackendHarness, 'open' | 'crash'>,
  seed: number,
): Promise<void> {
  const choose = numbersOf(seed);
  let backend = await open();
  /** The reference backend after each commit, the newest last. */
  let models = [new MemoryBackend()];
  let durable = 0;
  let seq = 0;
  let commits = 0;
  for (let step = 0; step < STEPS; step++) {
    const model = await copyOf(models.at(-1));
    const both = [backend, model];
    for (const each of both) each.begin();
    for (let i = choose(30); i > 0; i--) change(both, ++seq, choose);
    const isKept = choose(5) > 0;
    if (isKept) commits++;
    for (const each of both) {
      each.writeRow(BUCKET, COMMIT_KEY, Buffer.from(String(commits)));
      if (isKept) each.commit();
      else each.rollback();
    }
    if (isKept) models.push(model);
    compare(backend, models.at(-1), choose);
    const next = choose(8);
    if (next < 2) {
      await backend.checkpoint();
      durable = commits;
    }
    if (next > 0) continue;
    for (let i = choose(3); i > 0; i--) void backend.checkpoint();
    backend = await crash(backend);
    const found = Number(Buffer.from(backend.readRow(BUCKET, COMMIT_KEY) ?? []).toString());
    ok(found >= durable && found <= commits, `commit ${found}, of ${durable} to ${commits}`);
    // The lost commits are no longer part of the store's history.
    models = models.slice(0, models.length - (commits - found));
    commits = durable = found;
    compare(backend, models.at(-1), choose);
  }
  await backend.close();
}

/** The same numbers for the same seed. */
function numbersOf(seed: number): Choose {
  let state = Math.imul(seed, 7919);
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

async function copyOf(model: MemoryBackend | undefined): Promise<MemoryBackend> {
  if (model === undefined) return new MemoryBackend();
  const image = await model.exportImage();
  const parts: Uint8Array[] = [];
  for await (const part of image.chunks) parts.push(part);
  return MemoryBackend.fromImage(Buffer.concat(parts));
}

function change(backends: readonly Backend[], seq: number, choose: Choose): void {
  const kind = choose(10);
  if (kind < 7) {
    const head = Buffer.alloc(1 + choose(90), seq);
    const tail = Buffer.alloc(choose(kind === 0 ? 9000 : 300), seq);
    for (const backend of backends) backend.appendRecord(seq, head, tail);
  } else if (kind < 8) {
    const first = choose(seq);
    const last = first + choose(60);
    for (const backend of backends) backend.deleteRecords(first, last);
  } else {
    const key = Buffer.from([choose(30)]);
    const value = choose(4) === 0 ? undefined : Buffer.alloc(choose(50), seq);
    for (const backend of backends) {
      if (value === undefined) backend.deleteRow(BUCKET, key);
      else backend.writeRow(BUCKET, key, value);
    }
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function compare(backend: Backend, model: Backend = new MemoryBackend(), choose: Choose): void {
  const [from, countMax, bytesMax] = [choose(900), 1 + choose(500), 1 + choose(50_000)];
  strictEqual(hex(backend.scanRecords(0, 1e6, 1e9)), hex(model.scanRecords(0, 1e6, 1e9)));
  const heads = model.scanHeads(from, countMax, bytesMax);
  strictEqual(hex(backend.scanHeads(from, countMax, bytesMax)), hex(heads));
  const seqs = Array.from({ length: 20 }, () => choose(900));
  strictEqual(hex(backend.readRecords(seqs)), hex(model.readRecords(seqs)));
  const rowsOf = (of: Backend): string[] =>
    of.scanRows(BUCKET, undefined, 1e6).map(({ key, value }) => `${hex(key)}=${hex(value)}`);
  deepStrictEqual(rowsOf(backend), rowsOf(model));
  deepStrictEqual(backend.verify(), []);
}
