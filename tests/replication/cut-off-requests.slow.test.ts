/**
 * Goal: what clients have sent to a member that was cut off changes nothing when the link returns. Method: three daemons, and requests over
 * gRPC and HTTP that the client gives up, or whose password has been replaced.
 */
import { Client } from '@kv/client/browser';
import { Cluster, eventually, KVCTL, run, type Member } from '@kv/harness';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testFolder } from '../support/per-test.js';

const GIVE_UP_MS = 500;
const PUT = { key: btoa('key'), value: btoa('late') };

const post = ({ clientUrl }: Member, path: string, body: object, more: RequestInit = {}) =>
  fetch(clientUrl + path, { method: 'POST', body: JSON.stringify(body), ...more });

/** Keeps no connection. A member that steps aside closes those, and the next request might already be on its way there. */
const expectMetric = ({ clientUrl }: Member, line: string) =>
  eventually(async () => {
    const response = await fetch(`${clientUrl}/metrics`, { headers: { connection: 'close' } });
    expect(await response.text()).toContain(`\n${line}\n`);
  });

test('requests that have ended are not carried out later, with or without I/O threads', async () => {
  await using cluster = await Cluster.start({
    members: [{}, { args: ['--io-threads=0'] }, { args: ['--io-threads=1'] }],
    env: { ETCD_STRICT_RECONFIG_CHECK: 'false' },
    hasNetworkFaults: true,
  });
  const [first, ...others] = cluster.three;
  for (const member of others) cluster.network.isolate(member);
  const giveUpOn = async (member: Member): Promise<void> => {
    await expectMetric(member, 'etcd_server_has_leader 0');
    const timeout = `--command-timeout=${GIVE_UP_MS}ms`;
    await expect(member.kvctl('member', 'remove', first.id.toString(16), timeout)).rejects.toThrow(
      'deadline',
    );
    const signal = AbortSignal.timeout(GIVE_UP_MS);
    const requests = [
      post(member, '/v3/cluster/member/remove', { ID: String(first.id) }, { signal }),
      post(member, '/v3/kv/put', PUT, { signal }),
    ];
    await Promise.all(requests.map((request) => expect(request).rejects.toThrow('timeout')));
  };
  await Promise.all(others.map(giveUpOn));
  cluster.network.heal();
  for (const member of others) await eventually(() => member.client.put('later', ''));
  expect(await eventually(() => first.client.get('key'))).toBeUndefined();
  expect((await first.kvctl('member', 'list')).trim().split('\n')).toHaveLength(3);
});

test('a login on a member that has stepped aside only examines it, and the client recovers', async () => {
  const keyFile = join(testFolder(), 'jwt');
  writeFileSync(keyFile, 'k'.repeat(64));
  await using cluster = await Cluster.start({
    members: [{}, {}, {}],
    env: { ETCD_STEP_ASIDE: 'true', ETCD_AUTH_TOKEN: `jwt,priv-key=${keyFile},sign-method=HS256` },
    users: [{ name: 'root', password: 'r' }],
    hasNetworkFaults: true,
  });
  const [leader, aside] = cluster.three;
  await cluster.lead(leader);
  cluster.network.isolate(aside);
  await expectMetric(aside, 'kv_server_stepped_aside 1');

  const login = await post(aside, '/v3/auth/authenticate', { name: 'root', password: 'r' });
  const headers = { authorization: ((await login.json()) as { token: string }).token };
  const statusOf = async (member: Member, path: string, body: object = {}) =>
    (await post(member, path, body, { headers })).status;
  expect(await statusOf(aside, '/v3/maintenance/status')).toBe(200);
  expect(await statusOf(aside, '/v3/cluster/member/remove', { ID: String(leader.id) })).toBe(503);
  expect(await statusOf(leader, '/v3/kv/put', PUT)).toBe(401);
  await eventually(async () => {
    const { stdout } = await run(KVCTL, [
      ...cluster.ctlArgs,
      'doctor',
      '--sample-interval=10ms',
      '-w',
      'json',
    ]);
    expect(stdout).toContain('sends its clients to');
    expect(stdout).not.toMatch(/invalid auth token|use another endpoint/);
  });
  await using client = await Client.open({
    endpoints: [aside.clientUrl],
    auth: { user: 'root', password: 'r' },
  });
  expect(await client.kv.count('key', { serializable: true })).toBe(0);

  cluster.network.heal();
  await expectMetric(aside, 'kv_server_stepped_aside 0');
  expect(await statusOf(aside, '/v3/kv/put', PUT)).toBe(401);
  await client.kv.put('key', 'value');
});
