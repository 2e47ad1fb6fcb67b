/**
 * Goal: users, roles and permissions work, and an expired token is renewed transparently. Method: run against etcd
 * 3.7.1 and our server, where they are available, with tokens that live for a second.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { needs } from '@kv/harness';
import { authService } from '@kv/proto/auth';
import { expect, test } from 'vitest';
import { systemClock, type Clock } from '../src/calls/clock.js';
import { Client } from '../src/client.js';
import { allKeys, prefix } from '../src/data/data.js';
import { grpcJsTransport } from '../src/transport/grpc-js.js';
import { type Transport, wireTransport } from '@kv/rpc/client';
import { serverForTest, SERVERS } from './with-server.js';

const transports = [
  { name: 'wire', transport: wireTransport },
  { name: 'grpc-js', transport: grpcJsTransport },
];

/**
 * Waits until a new token has expired, and with it all tokens that have been idle as long. Each use extends a token, so
 * this polls rarely.
 */
async function tokensEnd(endpoints: readonly string[], transport: Transport): Promise<void> {
  await using stranger = await Client.open({ endpoints, transport });
  const request = { name: 'app', password: 'pw' };
  const { token } = await stranger.raw.call(authService.authenticate, request);
  await using holder = await Client.open({ endpoints, transport, token });
  const refusal = (): Promise<unknown> =>
    holder.kv.find('app/1').then(
      () => 'valid',
      (error: unknown) => error,
    );
  await expect
    .poll(refusal, { timeout: 60_000, interval: 2_500 })
    .toMatchObject({ code: 'invalidAuthToken' });
}

for (const { name, program, skipReason } of SERVERS)
  test.each(transports)(
    `$name on ${name}: users, roles, permissions; tokens that end are renewed, also under a watch`,
    { ...needs(skipReason), timeout: 120_000 },
    async ({ transport }) => {
      const server = await serverForTest({ program, args: ['--auth-token-ttl', '1'] });
      const endpoints = [server.endpoint];
      await using admin = await Client.open({ endpoints, transport });
      const { auth } = admin;
      await auth.users.add('root', 'secret');
      // The role `root` need not be added.
      await auth.users.grantRole('root', 'root');
      await auth.users.add('app', 'pw');
      await auth.users.add('certificate');
      await auth.roles.add('app');
      await auth.roles.grantPermission('app', { keys: prefix('app/'), access: 'readwrite' });
      await auth.roles.grantPermission('app', { keys: 'shared', access: 'read' });
      await auth.roles.grantPermission('app', { keys: { from: 'x', end: 'y' }, access: 'write' });
      await auth.users.grantRole('app', 'app');
      expect(await auth.users.list()).toEqual(['app', 'certificate', 'root']);
      expect(await auth.users.get('app')).toEqual(['app']);
      const permissions = await auth.roles.get('app');
      expect(permissions.map(({ access }) => access)).toEqual(['readwrite', 'read', 'write']);
      expect(permissions[0]?.keys).toEqual({ prefix: new TextEncoder().encode('app/') });
      expect((await auth.status()).isEnabled).toBe(false);
      await auth.enable();

      // A client without a user, or with a wrong password, may do nothing.
      await expect(admin.kv.put('app/1', 'x')).rejects.toMatchObject({
        code: 'userEmpty',
        outcome: 'definite',
      });
      await using stranger = await Client.open({
        endpoints,
        transport,
        auth: { user: 'app', password: 'no' },
      });
      await expect(stranger.kv.put('app/1', 'x')).rejects.toMatchObject({ code: 'authFailed' });

      await using root = await Client.open({
        endpoints,
        transport,
        auth: { user: 'root', password: 'secret' },
      });
      await using app = await Client.open({
        endpoints,
        transport,
        auth: { user: 'app', password: 'pw' },
      });
      expect((await root.auth.status()).isEnabled).toBe(true);
      await app.kv.put('app/1', 'x');
      await expect(app.kv.put('shared', 'x')).rejects.toMatchObject({
        code: 'permissionDenied',
        remedy: expect.stringContaining('User "app" needs permission to write "shared"') as string,
      });
      await expect(app.kv.get(allKeys)).rejects.toMatchObject({ code: 'permissionDenied' });
      await expect(app.watch(allKeys).next()).rejects.toMatchObject({
        code: 'watchCanceled',
        reason: 'permissionDenied',
        remedy: expect.stringContaining('User "app" needs permission to read all keys') as string,
      });

      await using session = await app.lease.session(2);
      await app.kv.put('app/leased', 'x', { lease: session });
      await tokensEnd(endpoints, transport);
      await using watch = app.watch(prefix('app/'));
      expect(await watch.created()).toBeGreaterThan(0);
      const { revision } = await app.kv.put('app/1', 'y');
      expect((await watch.next()).value?.revision).toBe(revision);
      expect(session.isAlive).toBe(true);
      await tokensEnd(endpoints, transport);
      expect(await app.kv.count(prefix('app/'))).toBe(2);
      // A change to users invalidates older tokens, which the client renews too.
      await root.auth.users.changePassword('certificate', 'pw2');
      await root.auth.roles.revokePermission('app', 'shared');
      expect(await app.kv.count(prefix('app/'))).toBe(2);
      await root.auth.users.revokeRole('app', 'app');
      await expect(app.kv.get('app/1')).rejects.toMatchObject({ code: 'permissionDenied' });
      await root.auth.users.delete('certificate');
      await root.auth.roles.delete('app');
      expect(await root.auth.roles.list()).toEqual([]);
      await session.release();
      await root.auth.disable();
      await admin.kv.put('app/1', 'free again');
    },
  );

/** The keys with which etcd signs and checks JSON Web Tokens, as files. */
function jwtOptions(dir: string): string {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2_048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  const [publicPath, privatePath] = [join(dir, 'public.pem'), join(dir, 'private.pem')];
  writeFileSync(publicPath, publicKey);
  writeFileSync(privatePath, privateKey);
  return `jwt,pub-key=${publicPath},priv-key=${privatePath},sign-method=RS256,ttl=10m`;
}

for (const { name, program, skipReason } of SERVERS)
  test(
    `${name}: a token that says when it ends is renewed before, so that the server refuses no call`,
    { ...needs(skipReason), timeout: 120_000 },
    async () => {
      const dir = mkdtempSync(join(tmpdir(), 'kv-client-jwt-'));
      try {
        const server = await serverForTest({ program, args: ['--auth-token', jwtOptions(dir)] });
        const endpoints = [server.endpoint];
        await using admin = await Client.open({ endpoints });
        await admin.auth.users.add('root', 'secret');
        await admin.auth.users.grantRole('root', 'root');
        await admin.auth.enable();

        let skippedMs = 0;
        const clock: Clock = {
          ...systemClock,
          monotonicMs: () => systemClock.monotonicMs() + skippedMs,
        };
        const methods: string[] = [];
        const failures: unknown[] = [];
        await using root = await Client.open({
          endpoints,
          auth: { user: 'root', password: 'secret' },
          clock,
          timeoutMs: 3_600_000,
          hooks: { onRequest: ({ methodPath }) => methods.push(methodPath) },
          onFailedAttempt: (failure) => failures.push(failure),
        });
        const authentications = (): number =>
          methods.filter((path) => path === authService.authenticate.path).length;
        await root.kv.put('a', '1');
        await root.kv.put('a', '2');
        expect(authentications()).toBe(1);
        skippedMs = 580_000;
        await root.kv.put('a', '3');
        await expect.poll(authentications, { timeout: 60_000 }).toBe(2);
        expect(failures).toEqual([]);
      } finally {
        rmSync(dir, { recursive: true, force: true });
      }
    },
  );
