/**
 * Goal: a token whose rights were revoked is refused by every method and ends every open stream, on every member, whether that member
 * learns of the change from the log, from a snapshot or after a restart. Method: a seed chooses logins, streams and changes on three
 * members, one of which misses each change in some way; a model predicts which tokens and streams are still valid.
 * Promise: private
 */
import { silentLogger, type Logger } from '@kv/base';
import { newSeeds } from '@kv/harness/campaign';
import {
  authService,
  kvService,
  maintenanceService,
  WatchCreateRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import type { UnaryMethod } from '@kv/proto';
import { afterEach, expect, it } from 'vitest';
import type { SignedTokens, TokenClaims } from '../../ports/signed-tokens.js';
import { FakeStreamCall, FakeUnaryCall, metadataOf } from '../../testing/fake-calls.js';
import { MemoryCluster, type MemoryMember } from '../../testing/index.js';
import { seededRandom } from '../../testing/memory-member.js';
import { bytes, put, range } from '../../testing/requests.js';
import { DECLARED_RPCS } from '../../member-services.js';

const USERS = ['ann', 'bob'] as const;
const WAYS = ['log', 'snapshot', 'restart', 'crash'] as const;
const CHANGES = ['password', 'recreate', 'demote', 'unrelated'] as const;
const REFUSED = /invalid auth token|revision of auth store is old/;
const WATCH_OF_K = WatchRequest.create({
  requestUnion: { $case: 'createRequest', value: WatchCreateRequest.create({ key: bytes('k') }) },
});

const signedTokens: SignedTokens = {
  issue: (claims) => Promise.resolve(JSON.stringify(claims)),
  verify: (token) =>
    Promise.resolve({ ...(JSON.parse(token) as TokenClaims), expiresMs: Infinity }),
};

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.stop();
});

async function call<Request, Response>(
  member: MemoryMember,
  method: UnaryMethod<Request, Response>,
  request: Partial<Request>,
  token?: string,
): Promise<Response> {
  const whole = { ...method.request.decode(new Uint8Array(0)), ...request };
  const begun = member.begin(
    method,
    method.request.encode(whole),
    token === undefined ? {} : { token },
  );
  await cluster.clock.settle();
  await cluster.until(() => begun.end !== undefined, `${method.name} ends`);
  if (begun.end?.type === 'failed') throw begun.end.error;
  return method.response.decode(begun.response ?? new Uint8Array(0));
}

const logIn = async (member: MemoryMember, name: string, password: string): Promise<string> =>
  (await call(member, authService.authenticate, { name, password })).token;

const asRoot = async <Request>(
  member: MemoryMember,
  method: UnaryMethod<Request, unknown>,
  request: Partial<Request>,
): Promise<unknown> => call(member, method, request, await logIn(member, 'root', 'root'));

async function open(seed: number, isSigned: boolean, logger: Logger = silentLogger): Promise<void> {
  const config = { snapshotCatchupEntries: 15, snapshotCount: 20 };
  cluster = await MemoryCluster.open(3, config, seed, logger, isSigned ? { signedTokens } : {});
  const leader = await cluster.leader();
  for (const name of ['root', ...USERS]) {
    await call(leader, authService.userAdd, { name, password: name });
    await call(leader, authService.userGrantRole, { user: name, role: 'root' });
  }
  await call(leader, authService.authEnable, {});
}

/**
 * Calls the gRPC methods with the token, and returns those that did not refuse it. Methods that ignore tokens are
 * skipped. Those among them that reach data, such as Lock, do so through methods that check the caller.
 */
async function methodsThatAccept({ member }: MemoryMember, token: string): Promise<string[]> {
  const metadata = metadataOf({ token });
  const outcomes = new Map<string, () => string>();
  for (const { name: service, methods } of member.services) {
    for (const [name, method] of Object.entries(methods)) {
      const rpc = DECLARED_RPCS.find(({ descriptor }) => descriptor.path === `/${service}/${name}`);
      if (rpc?.access === 'nothing') continue;
      if (method.type === 'unary') {
        const unary = new FakeUnaryCall(new Uint8Array(0), metadata);
        method.handler(unary);
        outcomes.set(name, () => (unary.end?.type === 'failed' ? unary.end.error.message : ''));
        continue;
      }
      const stream = new FakeStreamCall(metadata);
      method.handler(stream);
      stream.send(
        name === 'Watch' ? watchService.watch.request.encode(WATCH_OF_K) : new Uint8Array(0),
      );
      outcomes.set(name, () => {
        const { finished, received } = stream;
        stream.cancel();
        return finished?.type === 'failed'
          ? finished.error.message
          : Buffer.concat(received).toString();
      });
    }
  }
  await cluster.clock.settle();
  expect(outcomes.size).toBeGreaterThan(40);
  const accepted = [...outcomes].filter(([, outcome]) => !REFUSED.test(outcome()));
  const isAdmitted = await member.admit(token).then(
    () => true,
    () => false,
  );
  return [...accepted.map(([name]) => name), ...(isAdmitted ? ['/kv/revision'] : [])];
}

interface Session {
  readonly user: string;
  readonly token: string;
  readonly watches: Map<MemoryMember, FakeStreamCall>;
  /** The open snapshot stream on each member. Its client does not read, so the stream stays open. */
  readonly backups: Map<MemoryMember, FakeStreamCall>;
}

async function openSession(
  through: MemoryMember,
  user: string,
  password: string,
): Promise<Session> {
  const token = await logIn(through, user, password);
  const session: Session = { user, token, watches: new Map(), backups: new Map() };
  for (const member of cluster.members) {
    await call(member, kvService.range, range('k'), token);
    const watch = member.stream(watchService.watch, { token });
    await watch.send(WATCH_OF_K);
    expect(await watch.received()).toMatchObject([{ created: true, canceled: false }]);
    session.watches.set(member, watch.call);
    const backup = member.stream(maintenanceService.snapshot, { token });
    backup.call.room = 1;
    await backup.send({});
    session.backups.set(member, backup.call);
  }
  return session;
}

const hasEvents = (watch: FakeStreamCall): boolean =>
  watch.take().some((response) => watchService.watch.response.decode(response).events.length > 0);

const runs = newSeeds(1).flatMap((seed) => [
  { seed, tokens: 'simple' },
  { seed, tokens: 'signed' },
]);

it.each(runs)(
  'revoked rights stay revoked: $tokens tokens, seed $seed',
  async ({ seed, tokens }) => {
    const random = seededRandom(seed);
    const pick = <T>(items: readonly T[]): T => items[random(items.length)] as T;
    let snapshots = 0;
    const log: Logger['log'] = (_level, message) => {
      if (message === 'applied snapshot') snapshots += 1;
    };
    await open(seed, tokens === 'signed', { enabled: () => false, log });
    const passwords = new Map<string, string>(USERS.map((name) => [name, name]));
    const revokedTokens: string[] = [];

    // Each way in which a member can miss a change of users is tested twice: with a change that revokes a password, and
    // with a change of any kind.
    const steps = WAYS.flatMap((way) => [
      { way, change: pick(CHANGES.slice(0, 2)) },
      { way, change: pick(CHANGES) },
    ]);
    for (const [n, { way, change }] of steps.entries()) {
      const what = `step ${n}: ${change}, learned by ${way}`;
      const leader = await cluster.leader();
      const late = pick(cluster.others(leader));
      const sessions: Session[] = [];
      for (const [user, password] of passwords) {
        sessions.push(await openSession(pick(cluster.members), user, password));
      }

      if (way === 'restart') await late.stop();
      else if (way !== 'crash') cluster.network.isolate(MemoryCluster.idOf(late));
      const name = pick(USERS);
      const password = `password ${n}`;
      const revokesPassword = change === 'password' || change === 'recreate';
      if (revokesPassword) passwords.set(name, password);
      if (change === 'password')
        await asRoot(leader, authService.userChangePassword, { name, password });
      if (change === 'recreate') {
        await asRoot(leader, authService.userDelete, { name });
        await asRoot(leader, authService.userAdd, { name, password });
        await asRoot(leader, authService.userGrantRole, { user: name, role: 'root' });
      }
      if (change === 'demote')
        await asRoot(leader, authService.userRevokeRole, { name, role: 'root' });
      if (change === 'unrelated') await asRoot(leader, authService.roleAdd, { name: `role ${n}` });
      const root = await logIn(leader, 'root', 'root');
      const snapshotsBefore = snapshots;
      // After sending a snapshot, the leader keeps its log for a while. Wait that out, so that the lagging member will
      // need a new snapshot.
      if (way === 'snapshot') await cluster.clock.advance(40_000);
      for (let puts = way === 'snapshot' ? 60 : 1; puts > 0; puts--) {
        await call(leader, kvService.put, put('k', 'after the change'), root);
      }

      cluster.network.heal();
      if (way === 'restart') await late.start();
      if (way === 'crash') await late.crash({ commitsKept: random(4) });
      const { applied } = leader.member.raftStatus();
      await cluster.until(
        () => cluster.members.every((it) => it.member.raftStatus().applied >= applied),
        what,
      );
      await cluster.clock.advance(200);
      if (way === 'snapshot') expect(snapshots, what).toBeGreaterThan(snapshotsBefore);

      for (const { user, token, watches, backups } of sessions) {
        const hasLostRights = user === name && change !== 'unrelated';
        if (tokens === 'signed' || (user === name && revokesPassword)) revokedTokens.push(token);
        for (const [member, watch] of watches) {
          const backup = backups.get(member);
          const hasRestarted = member === late && (way === 'restart' || way === 'crash');
          if (!hasRestarted) {
            expect(hasEvents(watch), `${what}: the watch of ${user}`).toBe(!hasLostRights);
            expect(backup?.finished?.type, `${what}: the backup of ${user}`).toBe(
              hasLostRights ? 'failed' : undefined,
            );
          }
          watch.cancel();
          backup?.cancel();
        }
      }
      for (const member of cluster.members) {
        for (const token of [...revokedTokens.slice(-2), pick(revokedTokens)]) {
          expect(await methodsThatAccept(member, token), what).toEqual([]);
        }
      }
      if (change === 'demote') {
        await asRoot(await cluster.leader(), authService.userGrantRole, {
          user: name,
          role: 'root',
        });
      }
    }
  },
);

it.each([false, true])(
  'a member that lags does not let a revoked token set the password again (signed: %s)',
  async (isSigned) => {
    await open(1, isSigned);
    const leader = await cluster.leader();
    const [late = leader] = cluster.others(leader);
    const token = await logIn(late, 'ann', 'ann');
    cluster.network.isolate(MemoryCluster.idOf(late));
    await asRoot(leader, authService.userChangePassword, { name: 'ann', password: 'new' });
    cluster.network.heal();
    const again = call(late, authService.userChangePassword, { name: 'ann', password: 'x' }, token);
    await expect(again).rejects.toThrow(REFUSED);
    await logIn(leader, 'ann', 'new');
  },
);
