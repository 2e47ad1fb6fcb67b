/**
 * Goal: the store leaves the application's process alone, reports its failures, and loses no acknowledged write. Method: small applications
 * in processes of their own, with faults injected into the store's thread.
 */
import { newSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { allKeys } from '@kv/client';
import { openEmbedded } from '../src/index.js';
import { folder, printed, startApplication } from './support.js';

it('changes nothing about the process, prints nothing, and lets the process end after close', async () => {
  const code = `
    import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
    import { cachedDataVersionTag } from 'node:v8';
    const link = (path) => { try { return readlinkSync(path); } catch { return ''; } };
    const hasProc = existsSync('/proc/self/fd');
    const state = () => JSON.stringify({
      // The tag is a hash of V8's version and flags.
      flags: cachedDataVersionTag(),
      title: process.title,
      listeners: ['SIGINT', 'SIGTERM', 'SIGHUP', 'exit', 'uncaughtException', 'unhandledRejection'].map((name) => process.listenerCount(name)),
      kernel: hasProc && readFileSync('/proc/self/status', 'utf8').match(/^Umask.*/gm),
      sockets: hasProc && readdirSync('/proc/self/fd').filter((fd) => link('/proc/self/fd/' + fd).startsWith('socket')).length,
    });
    const before = state();
    const client = await openEmbedded({ dataDir, memoryBytes: 256 * 1024 * 1024 });
    for (let n = 0; n < 24; n++) await client.kv.put('large/' + n, Buffer.alloc(1 << 20));
    for await (const kv of client.range({ prefix: 'large/' }));
    await client.lease.session(60);
    console.log(state() === before || state() + before);
    await client.close();`;
  expect(await startApplication(folder(), code).ended).toEqual(printed('true'));
});

it('gives a CommonJS application its own Client, and does not keep an idle process alive', async () => {
  const code = `
    const { Client } = require('@kv/client');
    openEmbedded({ dataDir }).then(async (client) => {
      await client.kv.put('a', 'b');
      console.log(String(client instanceof Client));
    });`;
  expect(await startApplication(folder(), code, { isCommonJs: true }).ended).toEqual(
    printed('true'),
  );
});

describe('a failure of the running store', () => {
  /** Arms the fault by a message to the store's thread, writes until a call fails, and prints what the application learns. */
  const code = `
    const client = await openEmbedded({ dataDir, memoryBytes: 256 * 1024 * 1024, client: { timeoutMs: 60_000 } });
    await client.kv.put('count', '0');
    const watching = (async () => { for await (const batch of client.watch({ prefix: 'count' })); })().catch((error) => error);
    const channel = new BroadcastChannel('fault');
    channel.postMessage('now');
    let count = 0;
    try { for (;;) { await client.kv.put('count', String(count + 1)); count += 1; } } catch {}
    channel.close();
    const failure = await client.failed;
    const later = await client.kv.find('count').catch((error) => error);
    console.log(failure.name, failure.code, later.code, later.cause === failure, (await watching).cause === failure);
    await client.close();
    const again = await openEmbedded({ dataDir });
    console.log(String(Number((await again.kv.find('count')).text()) >= count));
    await again.close();`;

  const onMessage = (action: string): string =>
    `const channel = new BroadcastChannel('fault'); channel.unref(); channel.onmessage = () => { ${action} };`;

  const failing = (names: readonly string[], errorCode: string): string => `
    const fs = require('node:fs');
    let isArmed = false;
    for (const name of ${JSON.stringify(names)}) {
      const real = fs[name];
      fs[name] = (...args) => {
        if (!isArmed) return real(...args);
        const error = Object.assign(new Error('${errorCode}: injected'), { code: '${errorCode}' });
        if (name.endsWith('Sync')) throw error;
        args.at(-1)(error);
      };
    }
    require('node:module').syncBuiltinESMExports();
    ${onMessage('isArmed = true;')}`;

  it.each([
    ['a failed sync', 'io', failing(['fdatasync', 'fdatasyncSync'], 'EIO')],
    ['a full disk', 'diskFull', failing(['write', 'writeSync'], 'ENOSPC')],
    [
      'an exhausted heap',
      'outOfMemory',
      onMessage('for (const kept = []; ; ) kept.push(new Array(10_000).fill(0.5));'),
    ],
    ['an uncaught exception', 'internal', onMessage("throw new Error('a defect');")],
  ])('reports %s as %s, and the application reopens the store', async (_, expected, fault) => {
    const { ended } = startApplication(folder(), code, { fault });
    expect(await ended).toEqual(printed(`EmbeddedError ${expected} closed true true`, 'true'));
  });
});

it('refuses new data near its memory limit, and accepts data again after a deletion', async () => {
  const code = `
    const client = await openEmbedded({ dataDir, memoryBytes: 256 * 1024 * 1024, client: { timeoutMs: Infinity } });
    const put = (n) => client.kv.put('key/' + n + 'x'.repeat(500_000), '');
    let count = 0;
    const error = await (async () => { for (;;) await put(count++); })().catch((error) => error);
    console.log(error.code, count > 100, count < 1500);
    await client.kv.delete({ prefix: 'key/1' });
    // A compaction keeps the tombstones of its own revision, so it must be at a later one.
    const { revision } = await client.kv.delete({ prefix: 'key/0' });
    await client.kv.compact(revision);
    for (;;) {
      for (const alarm of await client.maintenance.alarms()) await client.maintenance.disarm(alarm);
      if (await put(0).catch(() => undefined)) break;
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
    await client.close();`;
  expect(await startApplication(folder(), code).ended).toEqual(printed('noSpace true true'));
});

/** The operation with this number in a seeded history. Its source also runs in the application. */
function operation(
  seed: number,
  n: number,
): { readonly key: string; readonly value: string | undefined } {
  const hash = Math.imul(n + 7919 * seed, 2654435761) >>> 8;
  return {
    key: `key/${hash % 40}`,
    value: hash % 7 === 0 ? undefined : `${n}:`.repeat(1 + (hash % 300)),
  };
}

it.each(newSeeds(1))(
  'holds a prefix of the history with every acknowledged write after kills and exits (seed %i)',
  async (seed) => {
    const dataDir = folder();
    const code = `
      import { writeSync } from 'node:fs';
      import { del, put } from '@kv/client';
      ${operation.toString()}
      process.on('SIGTERM', () => process.exit(7));
      const client = await openEmbedded({ dataDir, keepRevisions: 20, flags: { 'snapshot-count': 50 }, client: { timeoutMs: 60_000 } });
      for (let n = Number((await client.kv.find('count'))?.text() ?? 0) + 1; ; n++) {
        const { key, value } = operation(${seed}, n);
        await client.txn.then(value === undefined ? del(key) : put(key, value), put('count', String(n))).commit();
        writeSync(1, n + '\\n');
      }`;
    for (const signal of ['SIGKILL', 'SIGTERM', 'SIGKILL'] as const) {
      const { child, stdout, ended } = startApplication(dataDir, code);
      child.stdout.on('data', () => {
        if (stdout().split('\n').length > 60 + ((seed * 37) % 200)) child.kill(signal);
      });
      expect(await ended).toMatchObject({ code: signal === 'SIGTERM' ? 7 : null, stderr: '' });
      const acknowledged = Number(stdout().trimEnd().split('\n').at(-1));
      await using client = await openEmbedded({ dataDir });
      const stored = new Map<string, string>();
      for await (const kv of client.range(allKeys)) stored.set(kv.keyText(), kv.text());
      const count = Number(stored.get('count'));
      expect([acknowledged, acknowledged + 1]).toContain(count);
      const model = new Map([['count', String(count)]]);
      for (let n = 1; n <= count; n++) {
        const { key, value } = operation(seed, n);
        if (value === undefined) model.delete(key);
        else model.set(key, value);
      }
      expect(stored).toEqual(model);
    }
  },
);
