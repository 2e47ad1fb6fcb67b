/**
 * Goal: snapshots pass through pipes in both directions, no sound backup is called damaged, and a restore warns of the alarms that it
 * keeps. Method: the real programs in a shell, with one member.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { enableAuthentication, Member, shell, temporaryDirectory, type Output } from '@kv/harness';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const directory = temporaryDirectory();
const at = (name: string): string => join(directory.path, name);
let member: Member;

const sh = (line: string, { endpoint }: Member = member): Promise<Output> =>
  shell(line, {
    cwd: directory.path,
    env: {
      ETCDCTL_ENDPOINTS: endpoint,
      ETCDCTL_DIAL_TIMEOUT: '60s',
      ETCDCTL_COMMAND_TIMEOUT: '60s',
    },
  });

beforeAll(async () => {
  member = await Member.start();
  // The snapshot must be larger than the buffer of a pipe.
  await member.client.put('key', 'v'.repeat(500_000));
  expect(await sh('kvctl snapshot save plain.db')).toMatchObject({ code: 0 });
});
afterAll(async () => {
  await member[Symbol.asyncDispose]();
  directory.remove();
});

it('saves to standard output, and restores from standard input', async () => {
  const { code, stderr } = await sh(
    'kvctl snapshot save - | gzip | kvutl snapshot restore - --data-dir=new',
  );
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/restored snapshot.*"revision": 1000000002/),
  ]);
  expect(stderr).toContain('Snapshot written to standard output');
  expect([fs.existsSync(at('-')), fs.readdirSync(at('new'))]).toEqual([false, ['member']]);
});

it('writes to a named pipe and reads from one, and leaves it in place', async () => {
  const { stdout } = await sh(
    'mkfifo fifo; kvctl snapshot save fifo & kvutl snapshot verify fifo; wait',
  );
  expect(stdout).toBe('fifo is intact: revision 2, 1 keys\n');
  expect(fs.statSync(at('fifo')).isFIFO()).toBe(true);
});

it('fails if the reader leaves', async () => {
  const { stderr } = await sh('{ kvctl snapshot save -; echo "exit $?" >&2; } | true');
  expect(stderr).toMatch(/could not write snapshot: write \/dev\/stdout: broken pipe\nexit 5/);
});

it.each(['>mixed 2>&1', '2>&1 | cat >mixed'])(
  'refuses to mix the snapshot with messages after %s',
  async (redirection) => {
    const { stdout } = await sh(
      `{ kvctl snapshot save -; echo "exit $?"; } ${redirection}; head -c 1000 mixed`,
    );
    expect(stdout).toMatch(/^Error: .*leave out 2>&1.*\nexit [1-9]\d*\n$/);
  },
);

it.each([
  ['a line', 'echo done'],
  ['a whole sector', 'head -c 512 /dev/zero'],
])('names the sound snapshot in a file in which %s follows it', async (_, writer) => {
  const { code, stderr } = await sh(`{ cat plain.db; ${writer}; } | kvutl snapshot verify -`);
  const { size } = fs.statSync(at('plain.db'));
  expect([code, stderr]).toEqual([1, expect.stringContaining(`\`head -c ${size}\``)]);
});

it.each([
  ['true', 'standard input is empty'],
  ['head -c 2000000 /dev/zero', 'standard input does not begin like a snapshot'],
  ['head -c 65536 plain.db', 'this one is truncated'],
  ["printf '\\3757zXZ\\000'", 'standard input is compressed with xz'],
  ["printf 'BZh9'", 'standard input is compressed with bzip2'],
  ['{ gzip < plain.db; echo done; }', 'standard input has other bytes after its gzip data'],
  ['tar -cf - plain.db', 'standard input is a tar archive'],
  ['base64 < plain.db | head -c 1000', 'does not begin like a snapshot'],
  ['head -c $(($(wc -c < plain.db) - 32)) plain.db', 'this database is complete'],
])('says what is wrong with the output of %s, and restores nothing', async (writer, text) => {
  const { code, stderr } = await sh(`${writer} | kvutl snapshot restore - --data-dir=refused`);
  expect([code, stderr]).toEqual([1, expect.stringContaining(text)]);
  expect(fs.existsSync(at('refused/member'))).toBe(false);
});

it('reads a snapshot that is longer than the part which is checked early', async () => {
  const { stderr } = await sh(
    '{ cat plain.db; head -c 2000000 /dev/zero; } | kvutl snapshot verify -',
  );
  expect(stderr).toContain('the snapshot matches its hash');
});

it.each([
  'kvctl import --yes --max-plan-bytes=1000 - </dev/zero',
  'kvctl import --max-plan-bytes=1000 /dev/zero',
])('%s refuses a line that never ends', async (line) => {
  const { code, stderr } = await sh(line);
  expect([code, stderr]).toEqual([3, expect.stringContaining('larger than --max-plan-bytes=1000')]);
});

it('keeps the prompt for a password out of the snapshot, and warns of an alarm in it', async () => {
  await using alarmed = await Member.start();
  const body = JSON.stringify({ action: 'ACTIVATE', alarm: 'NOSPACE', memberID: '7' });
  await fetch(`${alarmed.clientUrl}/v3/maintenance/alarm`, { method: 'POST', body });
  await enableAuthentication(alarmed.client, [{ name: 'root', password: 'secret' }]);
  const line =
    'echo secret | kvctl --user=root snapshot save - | kvutl snapshot restore - --data-dir=alarmed';
  const { code, stderr } = await sh(line, alarmed);
  expect([code, stderr]).toEqual([0, expect.stringContaining('the backup has the alarm NOSPACE')]);
});
