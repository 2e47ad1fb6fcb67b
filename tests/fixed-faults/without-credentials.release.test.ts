/** Goal: a caller without credentials can neither exhaust a member's heap, nor keep other users from logging in. */
import { connect } from 'node:net';
import type { Member } from '@kv/harness';
import { AuthenticateRequest } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import { Channel } from '../misbehaving/polite-client.js';
import { headerBlock, RawConnection } from '../misbehaving/raw-connection.js';
import { testFolder } from '../support/per-test.js';
import { post, startMember } from './programs.js';

const ROOT = { name: 'root', password: 'secret' };

async function startWithUsers(bcryptCost: number): Promise<Member> {
  const member = await startMember(testFolder(), [`--bcrypt-cost=${bcryptCost}`], {
    NODE_OPTIONS: '--max-old-space-size=96',
  });
  await post(member, 'auth/user/add', ROOT);
  await post(member, 'auth/user/grant', { user: 'root', role: 'root' });
  expect((await post(member, 'auth/enable', {})).status).toBe(200);
  return member;
}

/** Opens one connection, and returns a function that sends a wrong login over it and resolves with the error's text. */
function wrongLogins({ endpoint }: Member): (name: string) => Promise<string> {
  const channel = new Channel(endpoint);
  onTestFinished(() => {
    channel.close();
  });
  return (name) => {
    const request = AuthenticateRequest.encode({ name, password: 'wrong' }).finish();
    return channel.call('Auth/Authenticate', request).then(() => 'accepted', String);
  };
}

/** Opens empty streams on a new connection, and resolves when the member has read them all or has closed the connection. */
async function openEmptyStreams({ clientUrl }: Member, count: number): Promise<void> {
  const socket = connect(Number(new URL(clientUrl).port), '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => {
    socket.destroy();
  });
  const closed = new Promise((resolve) => socket.once('close', resolve));
  const connection = new RawConnection(socket, 'fully');
  const head = headerBlock('/etcdserverpb.Watch/Watch', undefined);
  for (let n = 0; n < count; n++) connection.open(head, undefined, false);
  // The member acknowledges a PING frame with the same payload, after it has read the frames before it.
  socket.write(Buffer.concat([Buffer.of(0, 0, 8, 6, 0, 0, 0, 0, 0), Buffer.from('all read')]));
  let received = '';
  const acknowledged = new Promise<void>((resolve) => {
    socket.on('data', (chunk: Buffer) => {
      received = received.slice(-8) + chunk.toString('latin1');
      if (received.includes('all read')) resolve();
    });
  });
  await Promise.race([acknowledged, closed]);
}

it('empty streams on many connections do not exhaust the heap', async () => {
  const member = await startWithUsers(4);
  for (let n = 0; n < 40; n++) await openEmptyStreams(member, 5000);
  expect(/.*out of memory.*/.exec(member.process.stderr)?.[0]).toBeUndefined();
  expect((await post(member, 'auth/authenticate', ROOT)).status).toBe(200);
});

it('root logs in while another connection has 100 wrong logins in flight', async () => {
  const member = await startWithUsers(12);
  const logIn = wrongLogins(member);
  // In a build with the fault, the first login of an unknown user computes a decoy hash, which would keep the flood out of the queue.
  await logIn('unknown');
  const flood = Array.from({ length: 100 }, (_, n) => logIn(`unknown ${n}`));
  await Promise.race(flood);
  const response = await post(member, 'auth/authenticate', ROOT);
  expect(await response.text()).toContain('"token"');
});
