/** Goal: the proxy does not lend its certificate to everybody. The test's certificates have the subjects `O=x` and `O=x+CN=a-long-name`. */
import { fileURLToPath } from 'node:url';
import { silentLogger } from '@kv/base';
import { findCommand, flagSetOf, type FlagSet } from '@kv/cli';
import { RawClient } from '@kv/client/raw';
import { Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { commandTree } from '../commands.js';
import { refuseOpenRelay } from './lent-certificate.js';
import { upstreamTls } from './tls.js';

function flagsWith(name: string, ...more: readonly string[]): FlagSet {
  const path = fileURLToPath(new URL(`../../testdata/${name}.crt`, import.meta.url));
  const flags = flagSetOf(findCommand(commandTree, ['grpc-proxy', 'start']).path);
  flags.parse([`--cert=${path}`, `--key=${path}`, ...more]);
  return flags;
}

it('does not open a cluster without users to the network', async () => {
  await using member = await Member.start({ args: ['--bcrypt-cost=4'] });
  await using client = await RawClient.open({ endpoints: [member.endpoint] });
  let pauses = 0;
  // The first attempt of each check fails, as if the members were down.
  const check = (...more: readonly string[]): Promise<void> => {
    const before = pauses;
    const call: RawClient['call'] = (...args) =>
      pauses === before ? Promise.reject(new Error('down')) : client.call(...args);
    const pause = (): Promise<number> => Promise.resolve(++pauses);
    return refuseOpenRelay(flagsWith('no-name', ...more), { call }, silentLogger, pause);
  };
  const open = '--listen-addr=0.0.0.0:1';
  await check();
  await check(open, '--trusted-ca-file=ca.crt');
  await check(open, '--trusted-ca-file=');
  await expect(check(open)).rejects.toThrow('everybody who reaches 0.0.0.0:1');
  await member.kvctl('user', 'add', 'root:secret');
  await member.kvctl('user', 'grant-role', 'root', 'root');
  await member.kvctl('auth', 'enable');
  await check(open);
  expect(pauses).toBe(2);
});

it('refuses a common name that is joined to another attribute', () => {
  expect(() => upstreamTls(flagsWith('joined-name'), silentLogger)).toThrow(
    'non empty Common Name (a-long-name)',
  );
});
