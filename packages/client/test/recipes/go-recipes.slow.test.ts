/**
 * Goal: our locks, elections, service discovery and barriers interoperate with those of etcd's Go client. Method: drive
 * the program in `go/` line by line against each available server.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { need, needs, succeed, type Member } from '@kv/harness';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Client } from '../../src/index.js';
import { SERVERS, withServer } from '../with-server.js';

const sources = fileURLToPath(new URL('go', import.meta.url));

/** The Go program, which reads commands and prints one line for each. */
class GoRecipes implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;

  static async start(program: string, endpoint: string): Promise<GoRecipes> {
    const agent = new GoRecipes(spawn(program, [endpoint]));
    expect(await agent.#line()).toBe('ready');
    return agent;
  }

  private constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    child.stderr.pipe(process.stderr);
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  }

  async #line(): Promise<string> {
    const result = await this.#lines.next();
    return result.done === true ? '(end)' : result.value;
  }

  /** Sends a command, and returns its response without the echoed command. */
  async do(command: string): Promise<string> {
    this.#child.stdin.write(`${command}\n`);
    const line = await this.#line();
    return line.slice(command.split(' ')[0]?.length).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.stdin.end();
    await ended;
  }
}

describe('recipes of etcd’s Go client', needs(need.programs('go')), () => {
  let folder = '';
  let program = '';
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'kv-go-recipes-'));
    program = join(folder, 'recipes');
    await succeed('go', ['build', '-o', program, '.'], { cwd: sources });
  }, 300_000);
  afterAll(async () => {
    await rm(folder, { recursive: true, force: true });
  });

  for (const binary of SERVERS)
    describe(`on ${binary.name}`, needs(binary.skipReason), () => {
      let server: Member;
      let client: Client;
      let go: GoRecipes;
      withServer(binary.program, (started) => {
        ({ server, client } = started);
      });
      beforeEach(async () => {
        go = await GoRecipes.start(program, server.endpoint);
      });
      afterEach(async () => {
        await go[Symbol.asyncDispose]();
      });

      test('a lock is one line: each waits for the other', async () => {
        const mine = await client.lock('job');
        expect(await go.do('try job')).toContain('Locked by another session');
        const theirs = go.do('lock job');
        await expect.poll(() => client.kv.count({ prefix: 'job/' })).toBe(2);
        await mine.release();
        expect(await theirs).toMatch(/^job\/[0-9a-f]+$/);
        expect(await client.tryLock('job')).toBeUndefined();
        const again = client.lock('job');
        await expect.poll(() => client.kv.count({ prefix: 'job/' })).toBe(2);
        expect(await go.do('unlock')).toBe('');
        const lock = await again;
        expect(lock.token).toBeGreaterThan(mine.token);
        await lock.release();
      });

      test('a read-write lock is shared by readers, and each side waits for a writer of the other', async () => {
        const lock = client.readWriteLock('index');
        const busy = { code: 'deadline' };
        expect(await go.do('read index')).toBe('');
        await expect(lock.write({ timeoutMs: 200 })).rejects.toMatchObject(busy);
        const reader = await lock.read();
        await go.do('rwunlock');
        const wasStillHeld = go.do('write index').then(() => reader.isHeld);
        await expect.poll(() => client.kv.count({ prefix: 'index/write/' })).toBe(1);
        await expect(lock.read({ timeoutMs: 200 })).rejects.toMatchObject(busy);
        await reader.release();
        expect(await wasStillHeld).toBe(false);
        await expect(lock.read({ timeoutMs: 200 })).rejects.toMatchObject(busy);
        await go.do('rwunlock');

        const writer = await lock.write();
        const wasStillWritten = go.do('read index').then(() => writer.isHeld);
        await expect.poll(() => client.kv.count({ prefix: 'index/read/' })).toBe(1);
        await expect(lock.read({ timeoutMs: 200 })).rejects.toMatchObject(busy);
        await writer.release();
        expect(await wasStillWritten).toBe(false);
      });

      test('an election is one line: each sees the other lead', async () => {
        const election = client.election('chief');
        const mine = await election.campaign('node');
        expect(await go.do('leader chief')).toBe('node');
        const theirs = go.do('campaign chief go');
        await expect.poll(() => client.kv.count({ prefix: 'chief/' })).toBe(2);
        await mine.resign();
        expect(await theirs).toBe('');
        const leader = await election.leader();
        expect(Buffer.from(leader?.value ?? []).toString()).toBe('go');
        const next = election.campaign('node again');
        expect(await go.do('resign')).toBe('');
        await (await next).resign();
      });

      test('services are found from both sides', async () => {
        const service = client.service('shop');
        await using mine = await service.register({
          address: '10.0.0.1:80',
          id: 'node',
          metadata: { zone: 'a' },
        });
        expect(await go.do('register shop go 10.0.0.2:80 b')).toBe('');
        expect(await go.do('list shop')).toBe('go=10.0.0.2:80/b node=10.0.0.1:80/a');
        expect(await service.resolve()).toEqual([
          { id: 'go', address: '10.0.0.2:80', metadata: { zone: 'b' } },
          { id: 'node', address: '10.0.0.1:80', metadata: { zone: 'a' } },
        ]);
        await mine.close();
        expect(await go.do('list shop')).toBe('go=10.0.0.2:80/b');
      });

      test('a barrier holds and opens for both', async () => {
        const barrier = client.barrier('gate');
        expect(await go.do('hold gate')).toBe('');
        await expect(barrier.wait({ timeoutMs: 50 })).rejects.toMatchObject({ code: 'deadline' });
        const mine = barrier.wait();
        expect(await go.do('release gate')).toBe('');
        await mine;
        await barrier.hold();
        const theirs = go.do('wait gate');
        await barrier.release();
        expect(await theirs).toBe('');
      });

      test('a meeting of both begins and ends together, whoever comes first', async () => {
        await using lease = await client.lease.session(10);
        const meeting = client.doubleBarrier('meeting', 2, lease);
        const arrived = (): Promise<number> => client.kv.count({ prefix: 'meeting/waiters/' });
        for (const isGoFirst of [true, false]) {
          const first = isGoFirst ? go.do('enter meeting 2') : meeting.enter();
          await expect.poll(arrived).toBe(1);
          const second = isGoFirst ? meeting.enter() : go.do('enter meeting 2');
          await Promise.all([first, second]);
          await Promise.all([go.do('leave'), meeting.leave()]);
          expect(await client.kv.count({ prefix: 'meeting/' })).toBe(0);
        }
      });
    });
});
