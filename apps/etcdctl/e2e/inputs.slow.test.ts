/** Goal: what people type and pipe means what they mean. Method: kvctl as a process, against our server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KVCTL, Member, run } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

let server: Member;
let endpoint: string;

beforeAll(async () => {
  server = await Member.start();
  endpoint = server.endpoint;
  await kvctl([`--endpoints=${endpoint}`, 'put', 'a', '1']);
}, 120_000);

afterAll(() => server.close());

/** Output and complaints without log lines. */
async function kvctl(words: readonly string[], input: string | Buffer = ''): Promise<string> {
  const { stdout, stderr } = await run(KVCTL, words, { input, timeoutMs: 60_000 });
  return stdout + stderr.replaceAll(/^\{.*\n/gm, '');
}

describe('endpoints', { timeout: 120_000 }, () => {
  test.each([
    ['without a host: this machine', () => endpoint.replace(/.*:/, ':')],
    ['without a host, as a URL', () => endpoint.replace(/.*:/, 'http://:')],
    ['with a comma too many', () => `,${endpoint},`],
    ['with one that is no address', () => `bad::1:2,${endpoint}`],
    ['with a host that nobody knows', () => `nohost.invalid:1,${endpoint}`],
  ])('%s', async (_, text) => {
    expect(await kvctl([`--endpoints=${text()}`, 'get', 'a'])).toBe('a\n1\n');
  });

  test('are asked one by one, without what a comma too many leaves', async () => {
    const health = await kvctl([`--endpoints=${endpoint},`, 'endpoint', 'health']);
    expect(health).toMatch(/^\S+ is healthy: .*\n$/);
  });

  test('that are all wrong are told', async () => {
    expect(await kvctl(['--endpoints=bad::1:2', 'get', 'a'])).toContain('expected host:port');
  });
});

describe('a transaction', { timeout: 120_000 }, () => {
  const lines = 'value("a") = "1"\n\nget a\n\nget b\n\n';
  const utf16 = Buffer.from(`\ufeff${lines}`, 'utf16le');

  test.each([
    ['as it should be', lines],
    ['without the empty line at its end', lines.slice(0, -1)],
    ['without a newline at its end', lines.slice(0, -2)],
    ['with the line ends of Windows', lines.replaceAll('\n', '\r\n')],
    ['with a byte-order mark', `\ufeff${lines}`],
  ])('from a file %s', async (_, input) => {
    expect(await kvctl([`--endpoints=${endpoint}`, 'txn'], input)).toBe('SUCCESS\n\na\n1\n');
  });

  test('in UTF-16 is refused with the cause', async () => {
    expect(await kvctl([`--endpoints=${endpoint}`, 'txn'], utf16)).toContain('is in UTF-16');
  });

  test('that begins with a request quotes the line that is no comparison', async () => {
    expect(await kvctl([`--endpoints=${endpoint}`, 'txn'], 'put k v\n')).toBe(
      'Error: malformed comparison: put k v\n',
    );
  });

  test('that was cut off is not run', async () => {
    const cut = await kvctl([`--endpoints=${endpoint}`, 'txn'], 'value("a") = "1"\n\nput a 2\n');
    expect(cut).toMatch(/^Error: EOF\nHint: Standard input is empty or ended early.*\n$/);
  });
});

test(
  'an interactive watch whose input ends says that, and no more',
  { timeout: 60_000 },
  async () => {
    const said = await kvctl([`--endpoints=${endpoint}`, 'watch', '-i'], 'watch a\n');
    expect(said).toBe('Error: error reading watch request line: EOF\n');
  },
);

test('a password file may have a byte-order mark', { timeout: 60_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'kvctl-'));
  const path = join(directory, 'password');
  writeFileSync(path, '\ufeffsecret\r\n');
  const ask = (...words: readonly string[]): Promise<string> =>
    kvctl([`--endpoints=${endpoint}`, '--dial-timeout=60s', ...words]);
  await ask('user', 'add', 'root:secret');
  await ask('user', 'grant-role', 'root', 'root');
  await ask('auth', 'enable');
  expect(await ask('get', 'a', '--user=root', `--password-file=${path}`)).toBe('a\n1\n');
  rmSync(directory, { recursive: true });
});
