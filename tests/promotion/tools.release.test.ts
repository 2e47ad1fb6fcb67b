/** Goal: kvctl's commands work with a follower, also while its source is down. Method: run them against real processes. */
import { Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { begin, catchUp, followerOf, ok, PATIENT, put, refused } from './steps.js';

async function findingsAt(member: Member): Promise<readonly string[]> {
  const { stdout } = await begin(member, 'doctor', '--sample-interval=100ms', '-w=json').result;
  return (JSON.parse(stdout) as { findings: { id: string }[] }).findings.map(({ id }) => id);
}

it('reports on a follower, reads its history, and undoes from it', async () => {
  await using source = await Member.start({ name: 'source' });
  await using stranger = await Member.start({ name: 'stranger' });
  await put(source, '/app/a', 'first');
  await using follower = await Member.start(followerOf(source));
  await catchUp(follower);
  const good = await put(source, '/app/b', 'second');
  const bad = await put(source, '/app/a', 'wrong');
  await ok(source, 'del', '/app/b');
  const last = await put(source, '/other', 'later');
  await catchUp(follower);
  await ok(source, 'compaction', String(last));

  const trial = JSON.parse(await ok(follower, 'trial', '--compare', '-w=json')) as object;
  expect(trial).toMatchObject({
    verdict: 'equal',
    revision: String(last),
    revisionsCompared: 4,
    members: [{ name: 'source', metricsError: null }],
  });
  expect(await ok(follower, 'trial')).toContain('The evaluation of transactions');
  expect(await refused(source, 'trial')).toContain('is not a follower');
  expect(await findingsAt(follower)).not.toContain('single-voter');

  const from = `--follower=${follower.clientUrl}`;
  expect(await refused(source, 'undo', String(bad), '--yes')).toMatch(/compacted[^]*--follower/);
  expect(await refused(stranger, 'undo', String(bad), from, '--yes')).toContain(
    'the follower copies the cluster',
  );
  expect(await refused(source, 'undo', String(bad), `--follower=${stranger.clientUrl}`)).toContain(
    'is not a follower',
  );
  expect(await refused(follower, 'undo', String(bad), '--yes')).toContain('--follower');
  await ok(source, 'undo', String(bad), from, '--yes');
  expect(await ok(source, 'get', '/app/', '--prefix')).toBe('/app/a\nfirst\n');
  await ok(source, 'undo', '--prefix=/app/', `--to=${good}`, from, '--yes');
  expect(await ok(source, 'get', '/', '--prefix')).toBe(
    '/app/a\nfirst\n/app/b\nsecond\n/other\nlater\n',
  );

  const commands = [
    ['history', '/app/a'],
    ['log', '/app/'],
    ['diff', '/app/', `--from=${bad}`],
    ['export', '/app/'],
  ];
  const runAll = (): Promise<readonly { stdout: string; stderr: string; code: unknown }[]> =>
    Promise.all(commands.map((args) => begin(follower, ...args).result));
  // A time appears in a line once the follower has recorded it.
  const withoutTimes = (text: string): string => text.replaceAll(/, by \S+Z/g, '');
  await catchUp(follower);
  const whileUp = await runAll();
  await source.kill();
  const whileDown = await runAll();
  for (const [at, { code, stdout, stderr }] of whileDown.entries()) {
    expect([code, withoutTimes(stdout)]).toEqual([0, withoutTimes(whileUp[at]?.stdout ?? '')]);
    expect(stdout).toMatch(/first|\/app\/a/);
    expect(stderr).toContain('may be behind the source');
  }
  expect(await ok(follower, 'top', '--once', '--interval=100ms', '--depth=1')).toContain('/app/');
  await expect.poll(() => findingsAt(follower), PATIENT).toContain('follower-lagging');
  expect(await findingsAt(follower)).not.toContain('no-quorum');
  await expect
    .poll(() => refused(follower, 'get', '/app/a'), PATIENT)
    .toMatch(/Error: .*cannot confirm that it is current.*\nHint: .*--consistency=s/);
  expect((await begin(follower, 'trial').result).code).toBe(6);
}, 900_000);
