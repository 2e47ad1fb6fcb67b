/** `history`, `diff`, `undo`, `export`, `import` and `kvutl snapshot dump` against real servers. `KV_EFFORT=2` recovers 100,000 keys. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DAEMON, etcdPath, KVUTL, needs } from '@kv/harness';
import { isLong } from '@kv/harness/campaign';
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../conformance/server.js';
import { body, dir, fileWith, linesOf, newPath, useServer } from './history-bench.js';

const MANY_KEYS = isLong ? 100_000 : 1000;

async function dump(words: string): Promise<string> {
  const args = [KVUTL, 'snapshot', 'dump', ...words.split(' ')];
  const options = { encoding: 'latin1', maxBuffer: Infinity } as const;
  return (await promisify(execFile)(process.execPath, args, options)).stdout;
}

for (const { binary, skipReason } of SERVERS) {
  describe(`with 8 operations per request on ${binary}`, needs(skipReason), () => {
    const { run, ok, fails, ask, meanwhile, revision, fill, keys } = useServer(binary, [
      '--max-txn-ops=8',
      '--max-request-bytes=20000',
    ]);

    test('history, diff and plans show escape sequences as text', async () => {
      await ok('put e/\x1b[2J one');
      const first = await revision();
      await ok('put e/\x1b[2J \x1b]0;\x07\u009b\u202e');
      for (const words of [
        'history e/\x1b[2J',
        `diff e/ --from ${first}`,
        `undo --prefix e/ --to ${first} --dry-run`,
      ]) {
        expect(await ok(words)).toContain(String.raw`"\x1b]0;\a\u009b\u202e"`);
        expect((await ok(words)) + (await ok(`${words} -w json`))).toMatch(/^[ -~\n]+$/);
      }
    });

    test('history lists deletions, or fails where the server cannot', async () => {
      for (const words of ['put h 1', 'del h', 'put h 2', 'put h 3']) await ok(words);
      const { stdout, exit } = await run('history h');
      const versions = ['version 2 "3"', 'version 1 "2"', 'deleted', 'version 1 "1"'];
      expect(stdout.match(/(?<=: ).*/g)).toEqual(
        binary === etcdPath() ? versions.slice(0, 2) : versions,
      );
      expect(exit).toBe(binary === etcdPath() ? 1 : 0);
      expect(await ok('history h --limit 1')).toMatch(/^revision \d+: version 2 "3"\n$/);
      await fails('get h --at 1h-ago', '--revision-times');
    });

    test('nothing is written without consent, or over a change that the plan did not show', async () => {
      await fill('a/', 8);
      const before = await keys('a/');
      await ok('del a/ --prefix');
      const deletion = await revision();
      await fails(`undo ${deletion}`, 'give --yes');
      await fails('undo --prefix= --to 2 --yes', '--all-keys');
      expect(await ask(`undo ${deletion}`, () => '\n')).toMatchObject({ exit: 1 });
      expect(await revision()).toBe(deletion);
      const raced = await ask(`undo ${deletion}`, () => (meanwhile('put a/3 other'), 'y\n'));
      expect(raced.stderr).toContain('a key changed after the plan was made: "a/3"');
      expect(await ok('get a/ --prefix')).toBe('a/3\nother\n');
      await fails(`undo ${deletion} --yes`, '--overwrite');
      expect(await ok(`undo ${deletion} --yes --overwrite`)).toContain('The plan is atomic');
      expect(await keys('a/')).toBe(before);
      expect(BigInt(await revision())).toBe(BigInt(deletion) + 2n);
    });

    test('a large plan keeps a concurrent change, fails, and resumes after a compaction', async () => {
      await fill('b/', 30);
      const [good, before, plan] = [await revision(), await keys('b/'), newPath()];
      await ok('del b/ --prefix');
      const words = `undo --prefix b/ --to ${good} --plan-file ${plan}`;
      const raced = await ask(words, () => (meanwhile('put b/17 other'), 'yes\n'));
      expect(raced.stdout).toMatch(/NOT atomic[^]*Not written: "b\/17"/);
      expect(raced.exit).toBe(1);
      expect(await ok('get b/17')).toBe('b/17\nother\n');
      expect(statSync(plan).mode & 0o777).toBe(0o600);
      await ok('del b/17');
      await ok(`compaction ${await revision()}`);
      await fails(
        `${words} --yes`,
        'compacted\nHint: The cluster no longer has that revision. `kvutl snapshot dump`',
      );
      expect(await ok(`undo --resume ${plan} --yes`)).toContain('Done: 1 key.');
      expect(await keys('b/')).toBe(before);
      const foreign = fileWith(
        readFileSync(plan, 'latin1')
          .replace(/"cluster":"\d+"/, '"cluster":"1"')
          .replace(/\n\n[^]*/, ''),
      );
      await fails(`undo --resume ${foreign} --yes`, 'another cluster');
    });

    test('a signal ends a plan after a recorded batch, and resuming creates a deleted key again only if asked', async () => {
      const plan = newPath();
      const words = `import ${fileWith(linesOf('s/', 20))} --plan-file ${plan}`;
      const stopped = await ask(
        words,
        () => 'y\n',
        (_, listener) => {
          listener();
        },
      );
      expect(stopped.stderr).toMatch(
        /interrupted\. Stopped after \d of 20 keys: continue with --resume/,
      );
      await ok('del s/0');
      await fails(`${words} --yes`, 'the file exists. Continue its plan with --resume');
      expect(await ok(`import --resume ${plan} --yes`)).toContain('deleted since, such as "s/0"');
      expect((await keys('s/')).match(/"key"/g)).toHaveLength(19);
      await ok(`import --resume ${plan} --rewrite-deleted --yes`);
      expect((await keys('s/')).match(/"key"/g)).toHaveLength(20);
      expect(await ok(`import --resume ${plan} --yes`)).toContain('already been written');
    });

    test('a plan says what its lines do not show', async () => {
      await ok(`put long ${'v'.repeat(99)}1`);
      const words = `--to ${await revision()} --dry-run`;
      await ok(`put long ${'v'.repeat(99)}2`);
      expect(await ok(`undo --prefix long ${words}`)).toContain('[the values differ further on]');
      expect((await run(`undo --prefix lnog ${words}`)).stderr).toContain('No key has the prefix');
      await fails(`undo --all-keys ${words}`, 'give both --prefix "" and --all-keys');
    });

    test('a plan of few keys and many bytes is split too', async () => {
      const lines = [1, 2, 3].map((i) => `{"key":"c/${i}","value":"${'v'.repeat(15_000)}"}\n`);
      const words = `import ${fileWith(lines.join(''))} --yes --plan-file ${newPath()}`;
      await fails(`${words} --max-plan-bytes 30000`, '--max-plan-bytes');
      expect(await ok(words)).toMatch(/NOT atomic[^]*Done: 3 keys/);
      const oversized = fileWith(
        `{"key":"c/0","value":"${'v'.repeat(20_000)}"}\n${linesOf('c/x', 1)}`,
      );
      const partial = await fails(`import ${oversized} -y --plan-file ${newPath()}`, 'only 1 of 2');
      expect(partial.stdout).toContain('Not written: "c/0", because it does not fit');
    });

    test('a live lease is attached again on request, and the user decides about one that is gone', async () => {
      const id = (await ok('lease grant 3600')).split(' ')[1] ?? '';
      await ok(`put l/1 v --lease ${id}`);
      const [words, before] = [`undo --prefix l/ --to ${await revision()} --yes`, await keys('l/')];
      await ok('del l/1');
      await ok(`${words} --live-leases write`);
      expect(await keys('l/')).toBe(before);
      await ok(`lease revoke ${id}`);
      await fails(words, 'the lease of 1 key is gone');
      expect(await ok(`${words} --gone-leases skip`)).toContain('Nothing to change');
      await ok(`${words} --gone-leases detach`);
      expect(await keys('l/')).toContain('{"key":"l/1","value":"v"}');
    });

    test('any bytes pass through import, export and the dump of a snapshot', async () => {
      const every = Buffer.from(Array.from({ length: 256 }, (_, i) => i)).toString('base64');
      const key = Buffer.from('x/\xff\0\n', 'latin1').toString('base64');
      const lines = `{"key":"x/é","value":""}\n{"key_base64":"${key}","value_base64":"${every}"}\n`;
      const windows = `\ufeff${lines.replaceAll('\n', '\r\n\r\n')}`;
      await fails(`import ${fileWith(Buffer.from(`${windows}oops`))} --yes`, 'line 5: ');
      expect(await ok('get x/ --prefix')).toBe('');
      await ok(`import ${fileWith(Buffer.from(windows))} --yes`);
      const utf16 = fileWith(Buffer.from(windows, 'utf16le'));
      await fails(`import ${utf16}`, 'is in UTF-16');
      const [exported, at, snapshot] = [await ok('export x/'), await revision(), newPath()];
      expect(Buffer.from(exported, 'latin1').toString()).toContain(lines);
      await ok('del x/ --prefix');
      await ok(`snapshot save ${snapshot}`);
      expect(await dump(`${snapshot} --prefix x/ --at ${at}`)).toBe(exported);
      expect(await run('import - --yes', Buffer.from(exported, 'latin1').toString())).toMatchObject(
        { exit: 0 },
      );
      expect(await keys('x/')).toBe(body(exported));
    });

    test('a user sees and undoes only what the roles allow', async () => {
      await fill('u/mine/', 2);
      await fill('u/read/', 20);
      const good = await revision();
      await ok('del u/ --prefix');
      const deletion = await revision();
      for (const words of [
        'user add root:pw',
        'user grant-role root root',
        'user add alice:pw',
        'role add app',
        'role grant-permission app readwrite u/mine/ --prefix',
        'role grant-permission app read u/ --prefix',
        'user grant-role alice app',
        'auth enable',
      ]) {
        await ok(words);
      }
      for (const words of [
        'history h',
        'diff a/ --from 2',
        'export a/',
        `undo ${deletion} --yes`,
        `undo --prefix u/ --to ${good} --yes`,
        `import ${fileWith(linesOf('u/mine/', 1) + linesOf('z', 1))} --yes`,
      ]) {
        const { stdout } = await fails(`${words} --user alice:pw`, 'permission denied');
        expect(stdout).not.toMatch(/"a\/|version/);
      }
      expect(await ok('get u/ --prefix --user alice:pw')).toBe('');
      const dry = await run(`undo --prefix u/ --to ${good} --dry-run --user alice:pw`);
      expect(dry.stderr).toContain('You may not write "u/read/0"');
      const undone = await ok(`undo ${deletion} --prefix u/mine/ --yes --user alice:pw`);
      expect(undone).toContain('Done: 2 keys');
      if (binary === etcdPath()) return;
      // The RPC must check the key itself, whatever kvctl reads before it.
      const status = await fetchChanges(await ok('endpoint status -w json --user root:pw'));
      expect(status).toEqual({ 'u/mine/0': 200, h: 403 });
    });
  });
}

/** Returns the HTTP status with which alice gets the changes of two keys. */
async function fetchChanges(endpointStatus: string): Promise<Record<string, number>> {
  const [{ Endpoint }] = JSON.parse(endpointStatus) as [{ Endpoint: string }];
  const post = (path: string, request: object, headers = {}): Promise<Response> =>
    fetch(`http://${Endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
      headers,
    });
  const login = await post('auth/authenticate', { name: 'alice', password: 'pw' });
  const { token } = (await login.json()) as { token: string };
  const statuses: Record<string, number> = {};
  for (const key of ['u/mine/0', 'h']) {
    const response = await post(
      '_kv/history/changes',
      { key: btoa(key) },
      { authorization: token },
    );
    statuses[key] = response.status;
  }
  return statuses;
}

describe('with revision times and a continuous backup', () => {
  const backup = newPath();
  const { run, ok, fails, revision, fill, keys } = useServer(DAEMON, [
    '--revision-times=1s',
    `--backup-dir=${backup}`,
    '--backup-interval=1s',
  ]);

  test('a time resolves to the revision that history shows for it', async () => {
    const recorded = async (): Promise<string> => {
      await expect.poll(() => ok('history t --limit 1')).toContain(', by ');
      return /, by (\S+):/.exec(await ok('history t'))?.[1] ?? '';
    };
    await ok('put t old');
    const time = await recorded();
    await ok('put t new');
    await recorded();
    expect(await run(`get t --at ${time}`)).toMatchObject({
      stdout: 't\nold\n',
      stderr: `${time} is revision 2, recorded at ${time}. Later writes up to revision 3 may also be older than that time, but are treated as newer.\n`,
    });
    expect(await ok(`diff t --from ${time}`)).toBe('~ "t" "old" -> "new"\n');
    await fails('get t --at 1d-ago', 'before the first');
    await fails('get t --at 2999-01-01T00:00:00Z', 'in the future');
    await ok('put t2 surely-newer');
    expect(await ok(`undo --prefix t --to ${time} --yes`)).toContain(
      '~ "t" "new" -> "old" [may be older than that time]\n- "t2" "surely-newer"\n',
    );
    expect(await ok('get t')).toBe('t\nold\n');
  });

  test('log shows the times that history shows, and begins after a time', async () => {
    for (const value of ['1', '2', '3']) {
      await ok(`put timed ${value}a`);
      await ok(`put timed ${value}b`);
      await expect.poll(() => ok('history timed --limit 1')).toContain(', by ');
    }
    const starts = async (words: string): Promise<string[]> =>
      (await ok(words)).match(/^revision \d+, by \S+(?=: )/gm) ?? [];
    const listed = await starts('log timed');
    expect(listed).toHaveLength(6);
    expect(listed).toEqual((await starts('history timed')).reverse());
    expect(await starts(`log timed --from ${listed[1]?.split(' ').at(-1)}`)).toEqual(
      listed.slice(2),
    );
  });

  test('history has several pages, and keeps the version that survived a compaction', async () => {
    await ok('put p first');
    await ok('put other v');
    const compacted = await revision();
    for (let i = 0; i < 40; i++) await ok(i % 2 === 0 ? 'del p' : `put p ${i}`);
    await ok(`compaction ${compacted}`);
    const { stdout, stderr } = await run('history p');
    expect(stdout.match(/\n/g)).toHaveLength(41);
    expect(stdout).toMatch(/"first"\n$/);
    expect(stderr).toBe(`History before revision ${compacted} was compacted.\n`);
  });

  test('a dump whose reader does not read has removed its copy, and ends at a signal', async () => {
    const [snapshot, temporary] = [newPath(), mkdtempSync(join(dir, 'tmp-'))];
    await ok(`import ${fileWith(`{"key":"big","value":"${'v'.repeat(1_000_000)}"}`)} --yes`);
    await ok(`snapshot save ${snapshot}`);
    const env = { ...process.env, TMPDIR: temporary };
    const child = spawn(process.execPath, [KVUTL, 'snapshot', 'dump', snapshot], { env });
    await once(child.stdout, 'readable');
    expect(readdirSync(temporary).filter((name) => name.startsWith('kvutl-'))).toEqual([]);
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([null, 'SIGTERM']);
  });

  test('a deleted prefix is taken back by one command, and again from the backup after a compaction', async () => {
    await fill('many/', MANY_KEYS);
    const before = await keys('many/');
    await ok('del many/ --prefix');
    await ok(`undo ${await revision()} --yes --plan-file ${newPath()}`);
    expect((await keys('many/')) === before).toBe(true);
    const good = await revision();
    await ok('del many/ --prefix');
    await ok(`compaction ${await revision()}`);
    await fails(`undo --prefix many/ --to ${good} --yes`, 'compacted');
    let dumped = '';
    const words = `${backup} --prefix many/ --at ${good}`;
    await expect.poll(async () => (dumped = await dump(words)).length).toBeGreaterThan(0);
    await ok(`import ${fileWith(dumped)} --yes --plan-file ${newPath()}`);
    expect((await keys('many/')) === before).toBe(true);
  }, 600_000);
});
