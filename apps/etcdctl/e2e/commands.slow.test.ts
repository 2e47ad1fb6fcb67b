/** kvctl as a process against the real etcd: files, terminals, shells and a cluster of three, which the comparison does not reach. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, etcdPath, KVCTL, Member, need, needs, type Output, run } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { whenVersionsAreSet } from '../conformance/server.js';

const LIMIT = { timeoutMs: 60_000 };

describe('one member', { ...needs(need.etcd()), timeout: 120_000 }, () => {
  let server: Member;
  let folder: string;
  const kvctl = (words: string, stdin = ''): Promise<Output> =>
    run(KVCTL, [`--endpoints=${server.endpoint}`, ...words.split(' ')], { ...LIMIT, input: stdin });

  beforeAll(async () => {
    server = await Member.start({ program: etcdPath() });
    await whenVersionsAreSet(server);
    folder = mkdtempSync(join(tmpdir(), 'kvctl-e2e-'));
  }, 120_000);
  afterAll(async () => {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test('a snapshot is complete, private, and leaves nothing else behind', async () => {
    const path = join(folder, 'image.db');
    const { code, stdout } = await kvctl(`snapshot save ${path}`);
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout: `Snapshot saved at ${path}\nServer version 3.7.0\n`,
    });
    const image = readFileSync(path);
    const digest = createHash('sha256').update(image.subarray(0, -32)).digest();
    expect(image.subarray(-32)).toEqual(digest);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(readdirSync(folder)).toEqual(['image.db']);
  });

  test('a dry run says what would happen, and changes nothing', async () => {
    await kvctl('put dry/a 1');
    await kvctl('put dry/b 2');
    const before = await kvctl('get dry/ --prefix -w json');
    const note = 'Dry run: nothing was changed.\n';
    expect(await kvctl('del dry/ --prefix --dry-run')).toEqual({
      code: 0,
      signal: null,
      stdout: '2\n',
      stderr: note,
    });
    // No warning and no pause either.
    expect(await kvctl('del dry/a dry/b --prev-kv --dry-run')).toEqual({
      code: 0,
      signal: null,
      stdout: '1\ndry/a\n1\n',
      stderr: note,
    });
    const lines =
      'val("dry/a") = "1"\n\nput dry/a 3 --prev-kv\nput new x\ndel dry/ --prefix\nget dry/b\n\n\n';
    expect(await kvctl('txn --dry-run', lines)).toEqual({
      code: 0,
      signal: null,
      stdout: 'SUCCESS\n\nOK\ndry/a\n1\n\nOK\n\n2\n\ndry/b\n2\n',
      stderr: note,
    });
    const otherwise = 'val("dry/a") = "2"\n\nput dry/a 3\n\ndel dry/b --prev-kv\n\n';
    expect((await kvctl('txn --dry-run', otherwise)).stdout).toBe('FAILURE\n\n1\ndry/b\n2\n');
    expect(await kvctl('get dry/ --prefix -w json')).toEqual(before);
    expect((await kvctl('get new')).stdout).toBe('');
    // A line of a transaction is no dry run of its own.
    const line = await kvctl('txn', '\ndel dry/a --dry-run\n\n\n');
    expect(line.code).toBe(3);
    expect(line.stderr).toContain('invalid txn request: del dry/a --dry-run');
  });

  test('a lock whose lease is gone is not held any more, and says so', async () => {
    const args = [KVCTL, `--endpoints=${server.endpoint}`, 'lock', 'held', '--ttl=2'];
    const child = spawn(process.execPath, args);
    let output = '';
    let errors = '';
    child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    const ended = new Promise((resolve) => child.on('close', resolve));
    const lease = await new Promise<string>((resolve) => {
      child.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString();
        const found = /\/([0-9a-f]+)\n/.exec(output)?.[1];
        if (found !== undefined) resolve(found);
      });
    });
    await kvctl(`lease revoke ${lease}`);
    expect({ code: await ended, errors }).toEqual({ code: 1, errors: 'Error: session expired\n' });
  });

  test('a leader whose key is deleted does not go on leading', async () => {
    const args = [KVCTL, `--endpoints=${server.endpoint}`, 'elect', 'led', 'me'];
    const child = spawn(process.execPath, args);
    let errors = '';
    child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    const ended = new Promise((resolve) => child.on('close', resolve));
    await new Promise((resolve) => child.stdout.once('data', resolve));
    await kvctl('del led/ --prefix');
    expect({ code: await ended, errors }).toEqual({
      code: 1,
      errors: 'Error: elect: session expired\n',
    });
  });

  test(
    'passwords are asked for on a terminal without echo, which comes back',
    needs(need.programs('/usr/bin/script')),
    async () => {
      const command = `"${process.execPath}" "${KVCTL}" --endpoints=${server.endpoint} user add tty; stty -a | grep -o -- "-\\?echo "`;
      // `script` runs it on a terminal of its own; its input is typed there once the question is asked.
      const child = spawn('/usr/bin/script', ['-qec', command, '/dev/null']);
      let screen = '';
      let answered = 0;
      child.stdout.on('data', (chunk: Buffer) => {
        screen += chunk.toString();
        const asked = screen.match(/: /g)?.length ?? 0;
        for (; answered < asked; answered++) child.stdin.write('secret\n');
      });
      await new Promise((resolve) => child.on('close', resolve));
      expect(screen.replaceAll('\r', '')).toBe(
        'Password of tty: \nType password of tty again for confirmation: \nUser tty created\necho \n',
      );
    },
  );

  test(
    'a password prompt that is interrupted leaves the terminal with its echo',
    needs(need.programs('/usr/bin/script')),
    async () => {
      const command = `"${process.execPath}" "${KVCTL}" --endpoints=${server.endpoint} user add gone; stty -a | grep -o -- "-\\?echo "`;
      const child = spawn('/usr/bin/script', ['-qec', `trap : INT; ${command}`, '/dev/null']);
      let screen = '';
      child.stdout.on('data', (chunk: Buffer) => {
        const before = screen;
        screen += chunk.toString();
        // Ctrl-C, once the question is asked.
        if (!before.includes(': ') && screen.includes(': ')) child.stdin.write('\u0003');
      });
      await new Promise((resolve) => child.on('close', resolve));
      expect(screen.replaceAll('\r', '')).toMatch(/^Password of gone: \^?C?\n?echo \n$/);
    },
  );

  test('bash completes with the script', needs(need.programs('/usr/bin/bash')), async () => {
    const complete = async (line: string): Promise<string> => {
      const words = line.split(' ').map((word) => `'${word}'`);
      const script = `
        kvctl() { "${process.execPath}" "${KVCTL}" "$@"; }
        source <(kvctl completion bash)
        COMP_WORDS=(kvctl ${words.join(' ')}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
        _kvctl_complete
        printf '%s,' "\${COMPREPLY[@]}"`;
      return (await run('/usr/bin/bash', ['-c', script], LIMIT)).stdout;
    };
    expect(await complete('mem')).toBe('member,');
    expect(await complete('member ')).toBe('add,list,promote,prune,remove,update,');
    expect(await complete('get --key')).toBe('--keys-only,');
    expect(await complete('get --order = D')).toBe('DESCEND,');
    expect(await complete('get --order =')).toBe('ASCEND,DESCEND,');
    expect(await complete('nonsense x')).toBe(',');
  });

  test('fish completes with the script', needs(need.programs('/usr/bin/fish')), async () => {
    const complete = async (line: string): Promise<readonly string[]> => {
      const script = `
        function kvctl; "${process.execPath}" "${KVCTL}" $argv; end
        kvctl completion fish | source
        complete -C "kvctl ${line}"`;
      const { stdout } = await run('/usr/bin/fish', ['--no-config', '-c', script], LIMIT);
      return stdout.split('\n').flatMap((proposal) => proposal.split('\t')[0] ?? []);
    };
    expect(await complete('mem')).toEqual(['member', '']);
    expect(await complete('member p')).toEqual(['promote', 'prune', '']);
    expect(await complete('get --order=')).toEqual(['--order=ASCEND', '--order=DESCEND', '']);
    expect(await complete('get --order D')).toEqual(['DESCEND', '']);
  });
});

test(
  'move-leader finds the leader among the endpoints',
  { ...needs(need.etcd()), timeout: 120_000 },
  async () => {
    await using cluster = await Cluster.start({ program: etcdPath() });
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    const kvctl = (...words: string[]): Promise<Output> =>
      run(KVCTL, [`--endpoints=${endpoints.join(',')}`, ...words], LIMIT);
    const rows = (await kvctl('endpoint', 'status')).stdout.trim().split('\n');
    const cells = rows.map((row) => row.split(', '));
    const leader = cells.find((row) => row[8] === 'true')?.[1] ?? '';
    const other = cells.find((row) => row[8] === 'false')?.[1] ?? '';
    const followers = cells.filter((row) => row[8] === 'false').map((row) => row[0] ?? '');
    expect(await kvctl('move-leader', other)).toEqual({
      code: 0,
      signal: null,
      stdout: `Leadership transferred from ${leader} to ${other}\n`,
      stderr: '',
    });
    const back = await kvctl('move-leader', leader, '-w', 'json');
    expect(back.code).toBe(0);
    // etcd answers without a header here.
    expect(back.stdout).toBe('{}\n');
    // Without the leader among them there is nobody to ask.
    const alone = followers.find((endpoint) => endpoint !== '') ?? '';
    const lonely = [`--endpoints=${alone}`, 'move-leader', other];
    expect(await run(KVCTL, lonely, LIMIT)).toEqual({
      code: 128,
      signal: null,
      stdout: '',
      stderr: `Error: no leader endpoint given at [${alone}]\n`,
    });
  },
);
