/**
 * Goal: a mistake gets a warning or an error whose advice applies to the call that was made. Method: make the mistakes
 * against a server.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAEMON } from '@kv/harness';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Client as BrowserClient } from '../src/browser-index.js';
import { json, type Client } from '../src/index.js';
import { withServer } from './with-server.js';

const remedy = (text: string): object => ({ remedy: expect.stringContaining(text) as string });

afterEach(() => {
  vi.restoreAllMocks();
});

describe('ours', () => {
  let client: Client;
  withServer(DAEMON, (started) => {
    client = started.client;
  });

  test('a recipe that takes no options warns of them', () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const methods = ['counter', 'queue', 'readWriteLock', 'election', 'topic', 'service'] as const;
    for (const [at, method] of methods.entries()) {
      const owner = at % 2 === 0 ? client.namespace('n/') : client;
      const create = owner[method].bind(owner) as (name: string, more: unknown) => unknown;
      create('a', 0);
      expect(warn).toHaveBeenCalledTimes(at);
      create('a', { ttlSeconds: 5 });
      expect(warn.mock.calls[at]?.[0]).toContain(`the options of \`${method}\` are ignored`);
    }
  });

  test('a job says that the loop has released it, or that it is done', async () => {
    const queue = client.queue('unawaited');
    await queue.add('x');
    let before;
    for await (const job of queue.consume()) {
      if (before !== undefined) {
        await expect(before.done()).rejects.toMatchObject(remedy('inside the loop'));
        await expect(before.put('k', '')).rejects.toThrow('was released before it was done');
        await job.done();
        await expect(job.done()).rejects.toThrow('is already done');
        break;
      }
      before = job;
    }
  });

  test('a subscription that has missed messages names onGap', async () => {
    const topic = client.topic('gap');
    const fromRevision = await topic.publish('1');
    await topic.publish('2');
    const compactRevision = await topic.publish('3');
    await client.kv.compact(compactRevision);
    await expect(topic.subscribe({ fromRevision }).next()).rejects.toMatchObject({
      code: 'compacted',
      compactRevision,
      ...remedy('onGap'),
    });
  });

  test('codecs, null and closed sessions get advice of their own', async () => {
    const typed = client.withCodec(json<unknown>());
    await expect(typed.put('j', undefined)).rejects.toMatchObject(remedy('can encode'));
    await typed.put('j', 1);
    const pair = await typed.find('j', { keysOnly: true });
    expect(() => pair?.value).toThrow('it is empty');
    const options: object = { ttlSeconds: null };
    await expect(client.kv.put('k', '', options)).rejects.toThrow('above 0, is null');
    const session = await client.lease.session(10);
    await session.close();
    expect(session.signal.reason).toMatchObject(remedy('a new session'));
  });

  test('a snapshot is private, whatever an earlier attempt has left', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-advice-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true });
    });
    const path = join(folder, 'a.db');
    await using left = await open(`${path}.part`, 'w');
    await left.chmod(0o644);
    await client.maintenance.saveSnapshot(path);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test('a snapshot leaves the unfinished file of a later save alone', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-advice-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true });
    });
    const path = join(folder, 'a.db');
    writeFileSync(path, 'old');
    const onProgress = () => {
      rmSync(`${path}.part`);
      writeFileSync(`${path}.part`, 'later');
    };
    await expect(client.maintenance.saveSnapshot(path, { onProgress })).rejects.toThrow(
      'another save',
    );
    expect([path, `${path}.part`].map((each) => readFileSync(each, 'utf8'))).toEqual([
      'old',
      'later',
    ]);
  });

  test('a snapshot that cannot be written names its file', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-advice-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true });
    });
    await using handle = await open(join(folder, 'other'), 'w');
    const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
    vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'write').mockRejectedValue(full);
    const path = join(folder, 'a.db');
    await expect(client.maintenance.saveSnapshot(path)).rejects.toMatchObject({
      code: 'ENOSPC',
      message: `ENOSPC '${path}.part'`,
    });
  });
});

test.each([
  [404, 'not found', 'Check the address'],
  [200, '<html>', 'Check the address'],
  [200, '{"etcdserver":"3.7.1"}', 'allowRepeatedWrites'],
])('a browser write after /version gave %i %s', async (status, body, advice) => {
  await using server = createServer((_request, response) => {
    response.writeHead(status, { connection: 'close' }).end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await using client = await BrowserClient.open({ endpoints: [`http://127.0.0.1:${port}`] });
  await expect(client.kv.put('k', 'v')).rejects.toThrow(advice);
});
