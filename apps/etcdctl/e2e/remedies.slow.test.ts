/**
 * What kvctl says to do when a call fails: a line of its own, after the one that programs look for. As processes, against what really
 * fails in that way.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server as TcpServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { KVCTL, Member, needs, type Output, run } from '@kv/harness';
import { refusingAddresses } from '@kv/rpc/testing';
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../conformance/server.js';
import { CERTIFICATE, KEY_OF_CERTIFICATE } from '../conformance/tls-files.js';

/** Connections to it are refused. */
const [dead = ''] = await refusingAddresses(1);

/** The lines on stderr of a command that fails, without log lines. */
async function complaint(...words: readonly string[]): Promise<readonly string[]> {
  const { code, stderr } = await run(KVCTL, ['--command-timeout=2s', ...words], {
    timeoutMs: 60_000,
  });
  if (code === 0) throw new Error(`${words.join(' ')} did not fail`);
  return stderr.split('\n').filter((line) => line !== '' && !line.startsWith('{'));
}

async function listening(server: TcpServer): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no address');
  return `127.0.0.1:${address.port}`;
}

/** Runs with a server that is there for this test alone. */
async function against(
  server: TcpServer,
  check: (address: string) => Promise<void>,
): Promise<void> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket.on('error', () => undefined));
  });
  try {
    await check(await listening(server));
  } finally {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  }
}

const tlsServer = (more: object = {}): TcpServer =>
  createTlsServer({ cert: CERTIFICATE, key: KEY_OF_CERTIFICATE, ALPNProtocols: ['h2'], ...more });

const timedOut = 'Error: context deadline exceeded';

test('a backup is restored by the other tool', async () => {
  const said = await complaint('snapshot', 'restore', 'backup.db', '--data-dir=restored');
  expect(said.at(-1)).toBe('Hint: that is `kvutl snapshot restore`.');
  expect((await complaint('snapshot', 'restore', 'backup.db')).at(-1)).toBe(said.at(-1));
});

describe('no connection', { timeout: 120_000 }, () => {
  test('nobody listens', async () => {
    expect(await complaint(`--endpoints=${dead}`, 'get', 'a')).toEqual([
      timedOut,
      expect.stringMatching(new RegExp(`^Hint: ${dead}: .*ECONNREFUSED.* check --endpoints`)),
    ]);
  });

  test('nobody listens, and the command has no time limit', async () => {
    const watch = spawn(process.execPath, [KVCTL, `--endpoints=${dead}`, 'watch', 'a']);
    let said = '';
    for await (const text of watch.stderr.setEncoding('utf8')) {
      said += String(text);
      watch.kill();
    }
    expect(said).toMatch(new RegExp(`^Hint: still waiting .*${dead}: .*ECONNREFUSED`));
  });

  test('the member is frozen, and the command has no time limit', async () => {
    await against(
      createServer((socket) => socket.on('error', () => undefined).resume()),
      async (address) => {
        const watch = spawn(process.execPath, [KVCTL, `--endpoints=${address}`, 'watch', 'a']);
        let said = '';
        for await (const text of watch.stderr.setEncoding('utf8')) {
          said += String(text);
          watch.kill();
        }
        expect(said).toMatch(new RegExp(`^Hint: still waiting .*${address}: no response`));
      },
    );
  });

  test('the port of members', async () => {
    const hangsUp = createServer((socket) => socket.once('data', () => socket.destroy()));
    await against(hangsUp, async (address) => {
      expect(await complaint(`--endpoints=${address}`, 'get', 'a')).toEqual([
        timedOut,
        expect.stringMatching(/^Hint: No connection was made: check --endpoints/),
      ]);
    });
  });

  test('a member that closes the connection after the TLS handshake', async () => {
    const server = tlsServer().on('secureConnection', (socket: Socket) =>
      socket
        .on('error', () => undefined)
        .resume()
        .end(),
    );
    await against(server, async (address) => {
      const flags = [`--endpoints=https://${address}`, '--insecure-skip-tls-verify'];
      expect(await complaint(...flags, 'get', 'a')).toEqual([
        timedOut,
        expect.stringMatching(
          /^Hint: https:.*closed by the server\. A member closes the connection .* refuses --cert/,
        ),
      ]);
    });
  });

  test('the proxy refuses the connection', async () => {
    const words = ['--command-timeout=2s', '--endpoints=db.invalid:2379', 'get', 'a'];
    const env = { HTTPS_PROXY: `http://${dead}`, NO_PROXY: '', no_proxy: '' };
    const { stderr } = await run(KVCTL, words, { env });
    expect(stderr).toMatch(/^Hint: db.invalid:2379: .* through the proxy .* to NO_PROXY\.$/m);
  });

  test('more than kvctl sends', async () => {
    expect(
      await complaint(`--endpoints=${dead}`, '--max-request-bytes=9', 'put', 'a', '12345'),
    ).toEqual([
      expect.stringContaining('trying to send message larger than max'),
      expect.stringMatching(/^Hint: .* limit of kvctl/),
    ]);
  });

  test('a certificate of an unknown authority', async () => {
    await against(tlsServer(), async (address) => {
      expect(await complaint(`--endpoints=https://${address}`, 'get', 'a')).toEqual([
        timedOut,
        expect.stringMatching(/^Hint: .*--cacert\.$/),
      ]);
    });
  });

  test('plaintext to a port that speaks TLS', async () => {
    await against(tlsServer(), async (address) => {
      expect(await complaint(`--endpoints=${address}`, 'get', 'a')).toEqual([
        timedOut,
        expect.stringMatching(/^Hint: .*uses TLS: write https:\/\/ in --endpoints/),
      ]);
    });
  });

  test('TLS to a port that does not speak it', async () => {
    const settingsFrame = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    const plain = createServer((socket) => {
      socket.once('data', (bytes) => {
        if (bytes.toString('latin1').startsWith('PRI ')) socket.write(settingsFrame);
        else socket.destroy();
      });
    });
    await against(plain, async (address) => {
      expect(await complaint(`--endpoints=https://${address}`, 'get', 'a')).toEqual([
        timedOut,
        expect.stringMatching(/^Hint: .*does not use TLS: write http:\/\/ in --endpoints/),
      ]);
    });
  });
});

for (const { binary, skipReason } of SERVERS) {
  describe(`with users, on ${binary}`, { ...needs(skipReason), timeout: 120_000 }, () => {
    test('no user, a wrong password, an expired token, a key that the user may not read', async () => {
      await using server = await Member.start({ program: binary });
      const endpoints = `--endpoints=${server.endpoint}`;
      expect(await complaint(endpoints, 'user', 'add', '', '--no-password')).toEqual([
        'Error: etcdserver: user name is empty',
      ]);
      await server.kvctl('user', 'add', 'root:pw');
      await server.kvctl('user', 'grant-role', 'root', 'root');
      await server.kvctl('user', 'add', 'guest:pw');
      await server.kvctl('auth', 'enable');

      // Each answer takes a password's hash, which a busy machine makes slowly.
      const refusal = (...words: readonly string[]): Promise<readonly string[]> =>
        complaint(endpoints, '--command-timeout=60s', '--dial-timeout=60s', ...words);
      const get = ['get', 'a'] as const;
      expect(await refusal(...get)).toEqual([
        'Error: etcdserver: user name is empty',
        expect.stringMatching(/^Hint: .*--user name:password/),
      ]);
      expect(await refusal('endpoint', 'health')).toEqual([
        expect.stringMatching(/is unhealthy: .*user name is empty$/),
        'Error: unhealthy cluster',
        expect.stringMatching(/^Hint: .*--user name:password/),
      ]);
      expect(await refusal(...get, '--user=root:wrong')).toEqual([
        'Error: etcdserver: authentication failed, invalid user ID or password',
        expect.stringMatching(/^Hint: .*--user/),
      ]);
      expect(await refusal(...get, '--auth-jwt-token=gone.1')).toEqual([
        'Error: etcdserver: invalid auth token',
        expect.stringMatching(/^Hint: The token has expired/),
      ]);
      expect(await refusal(...get, '--user=guest:pw')).toEqual([
        'Error: etcdserver: permission denied',
        'Hint: User guest needs permission to read a; root can grant it to a role of the user: `kvctl role grant-permission ROLE read a`.',
      ]);
      expect(await refusal('watch', 'a', '--prefix', '--user=guest:pw')).toEqual([
        expect.stringMatching(/^watch was canceled/),
        'Error: watch is canceled by the server',
        expect.stringContaining('`kvctl role grant-permission ROLE read --prefix a`'),
      ]);
      expect(await refusal('watch', 'a')).toEqual([
        expect.stringMatching(/^watch was canceled/),
        'Error: watch is canceled by the server',
        expect.stringMatching(/^Hint: .*--user name:password/),
      ]);
      expect(await refusal('del', "it's", '--prev-kv', '--user=guest:pw')).toEqual([
        'Error: etcdserver: permission denied',
        expect.stringContaining("`kvctl role grant-permission ROLE readwrite 'it'\\''s'`"),
      ]);
      const directory = mkdtempSync(join(tmpdir(), 'kvctl-'));
      const backup = join(directory, 'backup.db');
      expect(await refusal('snapshot', 'save', backup, '--user=guest:pw')).toEqual([
        expect.stringContaining('permission denied'),
        'Hint: This needs a user with the role root.',
      ]);
      rmSync(directory, { recursive: true });
      expect(await refusal('user', 'list', '--user=guest:pw')).toEqual([
        'Error: etcdserver: permission denied',
        'Hint: User guest needs the role root for this: pass a user that has it with --user.',
      ]);
    });
  });
}

test(
  'endpoints of different clusters cause a warning, but no failure',
  { timeout: 120_000 },
  async () => {
    await using other = await Member.start({ name: 'other' });
    await using server = await Member.start();
    for (const command of ['health', 'status']) {
      const check = (second: Member): Promise<Output> =>
        run(KVCTL, [
          'endpoint',
          command,
          '--command-timeout=60s',
          '--dial-timeout=60s',
          `--endpoints=${server.endpoint},${second.endpoint}`,
        ]);
      const { code, stdout, stderr } = await check(other);
      expect(code, stderr).toBe(0);
      expect(stdout.trimEnd().split('\n')).toHaveLength(2);
      expect(stderr).toMatch(/^Warning: the endpoints belong to different clusters: /);
      for (const { endpoint } of [server, other]) expect(stderr).toContain(` (${endpoint})`);
      expect(await check(server)).toMatchObject({ code: 0, stderr: '' });
    }
  },
);
