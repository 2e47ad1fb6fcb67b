// Opens the store at argv[2], and applies entries up to the one that raises its data format to argv[3]. While it
// applies that entry, the process kills itself just before its n-th write call to SQLite, where n is argv[4]. If the
// entry is committed with fewer calls, it prints their number and then kills itself.
import { writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { MvccStore, SqliteBackend } from '../dist/index.js';
import { applyUpTo, raisingEntry } from './raising-workload.mjs';

const [, , database, format, killAt] = process.argv;
const Database = createRequire(import.meta.url)('better-sqlite3');
const Statement = new Database(':memory:').prepare('SELECT 1').constructor;

let calls = -Infinity;
function counted(prototype, name) {
  const original = prototype[name];
  prototype[name] = function (...parameters) {
    if (++calls === Number(killAt)) process.kill(process.pid, 'SIGKILL');
    return original.apply(this, parameters);
  };
}
counted(Database.prototype, 'exec');
counted(Statement.prototype, 'run');

const store = await MvccStore.open(await SqliteBackend.open(database), {
  limits: { commitBatchesMax: 1 },
});
applyUpTo(store, raisingEntry - 1, Number(format));
calls = 0;
applyUpTo(store, raisingEntry, Number(format));
writeSync(1, `${calls}\n`);
process.kill(process.pid, 'SIGKILL');
