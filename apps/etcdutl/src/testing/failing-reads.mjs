// Runs under the preload `fail-reads.c`. It fails seeded reads of an intact store, and prints how often each outcome occurred.
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { clearInterval, setInterval } from 'node:timers';
import { openStore } from '@kv/engine';
import { seededRandom } from '@kv/member/testing';
import { MvccStore } from '@kv/mvcc';
import { verifyStore } from '@kv/mvcc/internal';
import { databaseImage } from '@kv/snapshot';

const { engine, seed, rounds } = JSON.parse(process.argv[2]);
const { FAILING_FOLDER: folder, FAILING_PLAN: planFile } = process.env;
const original = `${planFile}.store`;
let path = join(folder, 'db');
let copies = 0;
const random = seededRandom(seed);
const KEYS = 300;
const FOR_EVER = 1e9;

const fail = (first, last) =>
  writeFileSync(planFile, Int32Array.of(0, first, last), { flag: 'r+' });
const readsSoFar = () => readFileSync(planFile).readInt32LE(0);
const open = async (limits) => MvccStore.open(await openStore(path, { engine }), { limits });

/** Each copy gets a new path, because RocksDB's binding does not open a database again that it has failed to close. */
function copyOf(source) {
  const target = join(folder, String(++copies));
  cpSync(source, target, { recursive: true });
  return join(target, 'db');
}

async function write(store) {
  const txn = store.begin();
  for (let n = 0; n < KEYS; n++) {
    const hash = createHash('shake128', { outputLength: n % 10 === 0 ? 9000 : 300 });
    txn.beginRequest();
    txn.put(`k${n}`, hash.update(`${n}`).digest(), 0n);
    txn.endRequest();
    txn.bucket('lease').put(Buffer.from(`row ${n}`), new Uint8Array(40));
  }
  txn.end();
  await store.checkpoint();
}

async function copy(store, form) {
  const image = await store.exportImage(undefined, form);
  try {
    await Array.fromAsync(image.chunks);
  } finally {
    await image.close();
  }
}

const operations = {
  start: () => undefined,
  async scrub(store) {
    for (const pass = store.scrub(); (await store.scrubSlice(pass)) === 'more';);
  },
  request(store) {
    for (let n = 0; n < KEYS; n++) store.readNewest().get(`k${n}`);
  },
  write,
  writeInThread: write,
  snapshot: copy,
  stream: copy,
  backup: (store) => copy(store, databaseImage),
};

/** Runs the operation on a new copy of the store while the given reads fail. Returns its outcome, and how many reads it made. */
async function attempt(name, first, last) {
  rmSync(folder, { recursive: true });
  path = copyOf(original);
  let store;
  let outcome = 'ok';
  try {
    if (name === 'start') fail(first, last);
    store = await open(name === 'stream' ? { streamedImageBytesMin: 0 } : {});
    store.trimCaches();
    if (name === 'writeInThread') await store.writeInThread();
    if (name !== 'start') fail(first, last);
    await operations[name](store);
  } catch (error) {
    outcome = ['io', 'EIO'].includes(error.code)
      ? 'io'
      : `${name}, reads ${first} to ${last}: ${error.message}`;
  }
  const reads = readsSoFar();
  fail(0, 0);
  // A failure of background work must leave the store usable.
  if (['scrub', 'snapshot', 'stream', 'backup'].includes(name)) await write(store);
  await store?.close().catch(() => undefined);
  const loss = await findLoss().catch((error) => error.message);
  return { reads, outcome: loss ? `after ${name}, reads ${first} to ${last}: ${loss}` : outcome };
}

async function findLoss() {
  const backend = await openStore(copyOf(dirname(path)));
  await using store = await MvccStore.open(backend);
  Array.from(verifyStore(backend));
  return store.revision > 2 * KEYS ? undefined : `the store is back at revision ${store.revision}`;
}

// The store's threads and timers do not keep the process alive.
const alive = setInterval(() => undefined, 1000);
mkdirSync(folder);
// On LevelDB, the first writes end up in a table, and the later ones stay in the log.
for (let n = 0; n < 2; n++) {
  await using store = await open();
  await write(store);
}
cpSync(folder, original, { recursive: true });

const outcomes = {};
for (const [name, count] of Object.entries(rounds)) {
  const { reads, outcome: undisturbed } = await attempt(name, 0, 0);
  if (undisturbed !== 'ok') throw new Error(`${name} fails without a fault: ${undisturbed}`);
  const unused = Array.from({ length: reads }, (_, at) => at + 1);
  for (let round = 0; round < Math.min(count, reads); round++) {
    const [first] = unused.splice(random(unused.length), 1);
    for (const last of round % 3 === 0 ? [first, FOR_EVER] : [first]) {
      const { outcome } = await attempt(name, first, last);
      const key = `${name} ${last === first ? 'once' : 'always'}: ${outcome}`;
      outcomes[key] = (outcomes[key] ?? 0) + 1;
    }
  }
}
clearInterval(alive);
console.log(JSON.stringify(outcomes));
// RocksDB's binding sets the exit code to 1 for the databases whose writes were made to fail.
process.on('exit', () => (process.exitCode = 0));
