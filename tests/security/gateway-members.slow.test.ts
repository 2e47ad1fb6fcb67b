/**
 * Goal: before a login, a verified certificate gets the members from the JSON gateway, as Patroni needs, and nothing else. Method: a real
 * member with mutual TLS and users, and a certificate without a common name.
 */
import { Cluster, KVCTL, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { post, type Headers } from './gateway-client.js';

const USERS = [{ name: 'root', password: 'r' }];
const NO_USER = 'etcdserver: user name is empty';

it.each([
  ['--client-cert-auth', 'clientURLs'],
  ['--client-cert-auth=false', NO_USER],
])('with %s, the list of members has "%s"', { timeout: 60_000 }, async (flag, expected) => {
  await using cluster = await Cluster.start({
    members: 1,
    tls: 'mutual',
    users: USERS,
    args: ['--bcrypt-cost=4', '--cors=https://page.example', flag],
  });
  const { clientUrl } = cluster.member(0);
  const web = cluster.authority.issue('web', { usage: 'client', hasCommonName: false });
  const ask = async (path: string, message = {}, headers?: Headers): Promise<string> =>
    (await post(`${clientUrl}/v3/${path}`, web, message, headers)).body;
  const list = 'cluster/member/list';

  expect(await ask(list)).toContain(expected);
  expect(await ask(list, {}, { authorization: 'wrong' })).toContain('invalid auth token');
  expect(await ask(list, {}, { origin: 'https://page.example' })).toContain(NO_USER);
  expect(await ask('kv/range', { key: 'aw==' })).toContain(NO_USER);
  expect(await ask('lease/grant', { TTL: 5 })).toContain(NO_USER);
  for (const path of ['maintenance/status', 'auth/user/list', 'cluster/member/remove'])
    expect(await ask(path)).toContain(NO_USER);

  // A gRPC proxy has such a certificate, and must not get the list for its anonymous clients.
  const files = [`--cacert=${web.authorityFile}`, `--cert=${web.certFile}`, `--key=${web.keyFile}`];
  const { stderr } = await run(KVCTL, [`--endpoints=${clientUrl}`, ...files, 'member', 'list']);
  expect(stderr).toContain(NO_USER);
});
