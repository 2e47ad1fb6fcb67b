/** Goal: kvctl's commands work with a follower, also while its source is down. Method: run them against real processes. */
import { expect, it } from 'vitest';
import { Node, PATIENT } from './pair.js';

async function findingsAt(node: Node): Promise<readonly string[]> {
  const { stdout } = await node.run('doctor', '--sample-interval=100ms', '-w=json');
  return (JSON.parse(stdout) as { findings: { id: string }[] }).findings.map(({ id }) => id);
}

it('reports on a follower, reads its history, and undoes from it', async () => {
  const [source, stranger] = await Promise.all([Node.start('source'), Node.start('stranger')]);
  await source.put('/app/a', 'first');
  const follower = await Node.follow(source);
  const good = await source.put('/app/b', 'second');
  const bad = await source.put('/app/a', 'wrong');
  await source.ok('del', '/app/b');
  const last = await source.put('/other', 'later');
  await follower.catchUp();
  await source.ok('compaction', String(last));

  const trial = JSON.parse(await follower.ok('trial', '--compare', '-w=json')) as object;
  expect(trial).toMatchObject({
    verdict: 'equal',
    revision: String(last),
    revisionsCompared: 4,
    members: [{ name: 'source', metricsError: null }],
  });
  expect(await follower.ok('trial')).toContain('The evaluation of transactions');
  expect(await source.refused('trial')).toContain('is not a follower');
  expect(await findingsAt(follower)).not.toContain('single-voter');

  const from = `--follower=${follower.url}`;
  expect(await source.refused('undo', String(bad), '--yes')).toMatch(/compacted[^]*--follower/);
  expect(await stranger.refused('undo', String(bad), from, '--yes')).toContain(
    'the follower copies the cluster',
  );
  expect(await source.refused('undo', String(bad), `--follower=${stranger.url}`)).toContain(
    'is not a follower',
  );
  expect(await follower.refused('undo', String(bad), '--yes')).toContain('--follower');
  await source.ok('undo', String(bad), from, '--yes');
  expect(await source.ok('get', '/app/', '--prefix')).toBe('/app/a\nfirst\n');
  await source.ok('undo', '--prefix=/app/', `--to=${good}`, from, '--yes');
  expect(await source.ok('get', '/', '--prefix')).toBe(
    '/app/a\nfirst\n/app/b\nsecond\n/other\nlater\n',
  );

  const commands = [
    ['history', '/app/a'],
    ['log', '/app/'],
    ['diff', '/app/', `--from=${bad}`],
    ['export', '/app/'],
  ];
  const runAll = (): Promise<readonly { stdout: string; stderr: string; code: unknown }[]> =>
    Promise.all(commands.map((args) => follower.run(...args)));
  // A time appears in a line once the follower has recorded it.
  const withoutTimes = (text: string): string => text.replaceAll(/, by \S+Z/g, '');
  await follower.catchUp();
  const whileUp = await runAll();
  await source.kill();
  const whileDown = await runAll();
  for (const [at, { code, stdout, stderr }] of whileDown.entries()) {
    expect([code, withoutTimes(stdout)]).toEqual([0, withoutTimes(whileUp[at]?.stdout ?? '')]);
    expect(stdout).toMatch(/first|\/app\/a/);
    expect(stderr).toContain('may be behind the source');
  }
  expect(await follower.ok('top', '--once', '--interval=100ms', '--depth=1')).toContain('/app/');
  await expect.poll(() => findingsAt(follower), PATIENT).toContain('follower-lagging');
  expect(await findingsAt(follower)).not.toContain('no-quorum');
  await expect
    .poll(() => follower.refused('get', '/app/a'), PATIENT)
    .toMatch(/Error: .*cannot confirm that it is current.*\nHint: .*--consistency=s/);
  expect((await follower.run('trial')).code).toBe(6);
}, 900_000);
