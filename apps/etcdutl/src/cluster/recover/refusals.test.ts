/** Goal: nothing is given up while a copy or a machine has not been accounted for. Method: examples in the models of the folder. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { SSH } from '../../testing/cluster-network.js';
import { restore } from '../../testing/cluster-restore.js';
import { AGREES, Commands, recoverOptions } from '../../testing/disaster-operator.js';
import { positionOf, Site } from '../../testing/disaster-site.js';
import { Workstation } from '../../testing/disaster-workstation.js';
import { STAGED_SNAPSHOT } from '../folder/ports.js';
import { cancelRestore } from '../folder/prepared-restore.js';
import { restore as restoreWith } from '../folder/restore.js';
import type { DiskCopy, Position } from '../model/copies.js';
import { problem } from '../model/problem.js';
import { rankCandidates, type Candidate } from '../plan/candidates.js';
import { statusOf } from '../plan/status.js';
import { applyFolder } from '../remote/apply.js';
import type { Host } from '../remote/host.js';
import { Hosts, observe } from '../remote/observe.js';
import { recover, type RecoverOptions } from './recover.js';
import { surroundingsOf } from './remains.js';

it('sets no data aside for a restore that would wait for a lost machine, and restores without it', async () => {
  const world = await applied();
  for (const name of ['m1', 'm2', 'm3']) world.stop(name);
  const cuts = [[SSH, 'https://10.0.0.3:2379']] as const;
  world.state.faults = { cuts, hung: [], nowMs: world.nowMs, offsetsMs: {} };
  await world.run((draft) => restore(draft));
  for (const names of [[], ['m1', 'm2']]) {
    await expect(world.run(world.apply({ names, setsAside: true }))).rejects.toMatchObject({
      cause: { message: expect.stringMatching(/cluster recover prod.*--without m3/) as string },
    });
    expect(world.acts).toEqual([]);
  }
  await world.run((draft) => restore(draft, { without: ['m3'] }));
  expect(await world.run(world.apply({ setsAside: true }))).toContain('The restore is finished');
  expect(world.serving()).toHaveLength(2);
});

/** A stopped cluster of which only m1 has its data, and m3 is switched off. */
async function struck() {
  const site = new Site(() => 0);
  const station = new Workstation(site, (await applied()).state.files);
  const machines = station.description.members.map(({ host }) => site.add(host));
  const hosts = new Hosts((name) => station.host(name, `10.0.0.${name.slice(1)}`));
  const usual = { isDryRun: false, waitMs: 0, print: () => undefined };
  await applyFolder(station.draft(), { ...usual, names: [], consent: { setsAside: false }, hosts });
  site.write(machines, 3);
  site.backUp(machines);
  for (const [n, machine] of machines.entries())
    Object.assign(machine, { isRunning: false, isOn: n < 2 }, n === 1 && { disk: undefined });
  site.settle();
  const state = (): unknown =>
    structuredClone([machines, [...station.files].filter(([path]) => path !== STAGED_SNAPSHOT)]);
  const run = (options: Partial<RecoverOptions>): Promise<readonly string[]> =>
    recover(station.draft(), {
      ...recoverOptions(site, station),
      without: machines[2]?.isOn === true || options.moves ? [] : ['m3'],
      ...options,
    });
  return { site, machines, station, hosts, state, run };
}

const failing =
  (method: string, code: 'failed' | 'damaged' | 'no-programs') =>
  (station: Workstation): Partial<RecoverOptions> => ({
    workstation: { ...station.examiner(), [method]: () => Promise.reject(problem(code, 'broken')) },
    hostOf: ({ name, host }) => ({
      ...station.host(name, host),
      [method]: () => Promise.reject(problem(code, 'broken')),
    }),
  });

/** An operator who types these lines. */
const typing = (...lines: string[]): Partial<RecoverOptions> => ({
  operator: { hasAgreed: false, ask: () => lines.shift() ?? '' },
});

it.each<[string, (station: Workstation) => Partial<RecoverOptions>]>([
  ['nothing was changed', () => typing('n')],
  ['m3 could not be examined', () => ({ without: [] })],
  ['m3 was not given up', () => ({ ...typing('y', 'y'), without: [] })],
  ['writes may be lost', () => ({ operator: { hasAgreed: false, ask: undefined } })],
  ['m1 may have the newest data, but they could not be read', failing('inspectDisk', 'failed')],
  ['lacks the programs of this release', failing('inspectDisk', 'no-programs')],
  ["m1 cannot read the backup's target", failing('inspectBackup', 'failed')],
  ['the chosen copy cannot be restored', failing('exportCopy', 'failed')],
  ['the new machine of m3 cannot be reached', () => ({ moves: ['m3=10.0.0.9'] })],
  ['has the member m2 of this cluster', () => ({ moves: ['m1=10.0.0.2', 'm2=10.0.0.1'] })],
  ['is neither a copy in the list above', () => ({ from: 'm3' })],
  ['the cluster has no member "m9"', () => ({ without: ['m9'] })],
])('changes nothing, and says: %s', async (text, optionsFor) => {
  const { station, state, run } = await struck();
  const before = state();
  await expect(run(optionsFor(station))).rejects.toThrow(text);
  expect(state()).toEqual(before);
});

it('changes nothing in a dry run, and passes over a damaged disk', async () => {
  const { station, state, run } = await struck();
  const before = state();
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  await run({ ...failing('inspectDisk', 'damaged')(station), without: [], isDryRun: true, print });
  expect(state()).toEqual(before);
  expect(lines.join('\n')).toMatch(
    /m1 on 10.0.0.1: broken.*m3 on 10.0.0.3: ssh.*again from the backup/s,
  );
});

/** m2 and m3 were rolled back, and have used the same term and indexes for other writes than m1. All three are stopped. */
async function split() {
  const cluster = await struck();
  const [first, ...others] = cluster.machines;
  const disk = first?.disk;
  if (first === undefined || disk === undefined) throw new Error('m1 has no data');
  const term = positionOf(disk).term + 1;
  const goingOn = (write: number) => {
    const entries = [...disk.entries, { term, write }];
    return { ...disk, entries, commit: entries.length };
  };
  first.disk = goingOn(1001);
  for (const [n, machine] of others.entries()) {
    const { id = '', name = '' } = disk.members[n + 1] ?? {};
    const label = disk.label.replace(/m1$/, name);
    Object.assign(machine, { isOn: true, disk: { ...goingOn(1002), memberId: id, label } });
  }
  return cluster;
}

it.each([
  ['m1', 1001, ['m2', 'm3']],
  ['m2', 1002, ['m1']],
])(
  'leaves two histories that end at one position to the operator, who keeps %s',
  async (from, write, givenUp) => {
    const { machines, state, run } = await split();
    const before = state();
    await expect(run({})).rejects.toThrow('m1 and m2 are copies of different histories');
    expect(state()).toEqual(before);
    const lines: string[] = [];
    await run({ from, print: (line) => void lines.push(line) });
    expect(lines.flatMap((line) => /^Warning: (m\d)/.exec(line)?.[1] ?? [])).toEqual(givenUp);
    expect(lines.join('\n')).toMatch(
      /if there were any\. So is every write that only another history/,
    );
    expect(machines.map(({ disk }) => disk?.inherited.at(-1))).toEqual([write, write, write]);
  },
);

it('no longer warns of a forked history once two recoveries lie in between', async () => {
  const { site, machines, run } = await split();
  for (const machine of machines.slice(0, 2)) site.backUp([machine]);
  await run({ from: 'm1' });
  for (const machine of machines) machine.isRunning = false;
  site.settle();
  await run({ from: 'm1' });
  const lines: string[] = [];
  await run({ print: (line) => void lines.push(line) });
  expect(lines.join('\n')).toContain('superseded by a recovery');
  expect(lines.join('\n')).not.toContain('Warning');
});

it('moves a member that starts after the others to another port of its machine', async () => {
  const { site, machines, run } = await split();
  const [first, second] = machines;
  if (!first?.disk || !second?.disk) throw new Error('a member has no data');
  // Only m1 has the last entry, so one of the others must wait until there is a leader.
  const entries = [...second.disk.entries, { term: positionOf(second.disk).term }];
  first.disk = { ...first.disk, entries };
  await run({ moves: machines.map(({ host }, n) => `m${n + 1}=${host}:2479`) });
  expect(site.quorumOf(first)).toHaveLength(3);
  expect(first.disk.members.map(({ peerUrl }) => new URL(peerUrl).port)).toEqual([
    '2480',
    '2480',
    '2480',
  ]);
});

/** Changes what the first machine says about its disk. */
const reporting = (station: Workstation, change: Partial<DiskCopy>): Partial<RecoverOptions> =>
  changing(station, (host) => ({
    async inspectDisk(source) {
      const copy = await host.inspectDisk(source);
      return copy && host.place === '10.0.0.1' ? { ...copy, ...change } : copy;
    },
  }));

it('does not start a member that has found a conflict with the serving ones, and reports its writes', async () => {
  const { site, machines, station, run } = await split();
  for (const machine of machines.slice(1)) site.start(machine);
  site.settle();
  const lines: string[] = [];
  const report = await run({
    ...reporting(station, { hasConflict: true }),
    print: (line) => void lines.push(line),
  });
  expect(lines.join('\n')).toMatch(/Warning: m1, at revision \d+, may have acknowledged writes/);
  expect(report.join('\n')).toContain('cluster replace prod m1');
  expect(machines[0]?.isRunning).toBe(false);
});

it('says that a WAL could not be read, and which machine is empty', async () => {
  const { station, run } = await struck();
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  await run({ ...reporting(station, { memberId: undefined, outline: '' }), isDryRun: true, print });
  expect(lines.join('\n')).toMatch(
    /These have no data: m2\..*the writes of m1 after revision \d+: its WAL is damaged/s,
  );
});

/** Changes some methods of every machine. */
const changing = (
  station: Workstation,
  change: (host: Host) => Partial<Host>,
): Partial<RecoverOptions> => ({
  hostOf({ name, host }) {
    const usual = station.host(name, host);
    return { ...usual, ...change(usual) };
  },
});

it('dates a loss by the backup, because a member that boots later also writes to its disk', async () => {
  const { station, run } = await struck();
  const lines: string[] = [];
  const rebooted = changing(station, (host) => ({
    async inspectDisk(source) {
      const copy = await host.inspectDisk(source);
      return copy && { ...copy, timeMs: Date.UTC(2031, 0) };
    },
  }));
  await run({ ...rebooted, from: 'm1', isDryRun: true, print: (line) => void lines.push(line) });
  const loss = lines.find((line) => line.startsWith('Writes after'));
  expect(loss).toContain('Those before 2030-01-01 00:00:00 UTC are kept.');
  expect(loss).not.toContain('2031');
});

it('keeps a reason of several lines under its machine, and out of the refusal', async () => {
  const { station, run } = await struck();
  const lines: string[] = [];
  const silent = changing(station, () => ({
    observe: () => Promise.reject(problem('unreachable', 'no route\nCheck ssh')),
  }));
  await expect(
    run({ ...silent, moves: ['m3=10.0.0.9'], print: (line) => void lines.push(line) }),
  ).rejects.toThrow('the new machine of m3 cannot be reached at 10.0.0.9, so nothing was changed');
  expect(lines).toContain('  m3 on 10.0.0.9: no route\n    Check ssh');
});

it('passes on no advice of a machine that lacks the programs', async () => {
  const { station, run } = await struck();
  const lines: string[] = [];
  const bare = failing('inspectDisk', 'no-programs')(station);
  await expect(run({ ...bare, print: (line) => void lines.push(line) })).rejects.toThrow();
  expect(lines).toContain('  m1 on 10.0.0.1: it lacks the programs of this release');
});

it('shows what a machine says while its running member stops', async () => {
  const { station, hosts, run } = await struck();
  await hosts.of('m1').act({ type: 'start', waitMs: 0 }, () => undefined);
  const lines: string[] = [];
  const slow = changing(station, (host) => ({
    act(action, print) {
      if (action.type === 'stop')
        print({ code: 'note', text: `${host.place ?? ''} is still stopping.` });
      return host.act(action, print);
    },
  }));
  await run({ ...slow, print: (line) => void lines.push(line) });
  expect(lines).toContain('10.0.0.1 is still stopping.');
});

it('has `status` name an unfinished recovery until it is repeated', async () => {
  const { station, hosts, run } = await struck();
  const remedies = async (): Promise<string> =>
    statusOf(await observe(station.draft(), station.description, hosts))
      .problems.map(({ remedy }) => remedy)
      .join('\n');
  expect(await remedies()).not.toContain('is not finished');
  const interrupted = changing(station, (host) => ({
    act: (action, print) =>
      action.type === 'install'
        ? Promise.reject(problem('failed', 'broken'))
        : host.act(action, print),
  }));
  await expect(run(interrupted)).rejects.toThrow('broken');
  expect(await remedies()).toMatch(/is not finished. Repeat `kvutl cluster recover prod`/);
  expect(await remedies()).toContain('It starts when the recovery is finished.');
  expect(await remedies()).not.toContain('cluster apply');
  await run({});
  expect(await remedies()).not.toContain('finished');
});

it('prints the command that names a silent machine, with the flags that it had', async () => {
  const { run } = await struck();
  const flags = { without: [], from: 'm1', args: ['--from', 'm1'] };
  const command = 'kvutl cluster recover prod --from m1 --without m3';
  await expect(run(flags)).rejects.toMatchObject({
    cause: { message: expect.stringContaining(`\`${command} --yes\``) as string },
  });
  expect(await run({ ...flags, isDryRun: true })).toContain(`  ${command}`);
  expect(await run({ ...flags, ...typing('m3', 'y') })).toContainEqual(
    expect.stringContaining('is recovered'),
  );
  // The folder no longer has m3.
  expect(await run({ without: ['m3'] })).toContain('The cluster is serving.');
});

it.each([true, false])(
  'leaves the members running if a machine refuses its plan, in a dry run: %s',
  async (isDryRun) => {
    const { site, machines, state, run } = await struck();
    for (const machine of machines) site.start(machine);
    Object.assign(machines[1] ?? {}, { isFull: true });
    const before = state();
    await expect(run({ isDryRun })).rejects.toThrow('m2: the disk of m2 is full');
    expect(state()).toEqual(before);
  },
);

it('advises --seen-revision only before the operator has agreed', async () => {
  const { run } = await struck();
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  await expect(run({ ...typing('n'), print })).rejects.toThrow('nothing was changed');
  expect(lines.splice(0).join()).toContain('--seen-revision');
  expect([await run({ print }), lines].join()).not.toContain('--seen-revision');
});

/** m2 and m3 serve at another site, from which they reach the backup. */
async function cutOff() {
  const cluster = await split();
  const { site, machines } = cluster;
  const [first, ...others] = machines;
  for (const machine of others) {
    machine.trouble = 'cut';
    site.start(machine);
  }
  Object.assign(first ?? {}, { disk: undefined });
  site.settle();
  site.backUp(others);
  return cluster;
}

it('refuses to replace a quorum that writes the backup, also at the prompt, until its machines are named', async () => {
  const { site, machines, run } = await cutOff();
  for (const flags of [{}, { without: ['m2'] }, typing('m2', 'm3', 'y'), { isDryRun: true }])
    await expect(run(flags)).rejects.toThrow('a quorum is alive, because the backup still grows');
  expect(site.farQuorum()).toHaveLength(2);
  const lines: string[] = [];
  await run({ without: ['m2', 'm3'], print: (line) => void lines.push(line) });
  expect(lines.join('\n')).toMatch(/a quorum is alive.* up to revision \d+.* will be missing/);
  expect(machines.map(({ isSuperseded }) => isSuperseded)).toEqual([false, true, true]);
});

it('refuses in the words that the guide shows', async () => {
  const guide = readFileSync(
    new URL('../../../../../docs/guides/recover.md', import.meta.url),
    'utf8',
  );
  for (const { site, station } of [await struck(), await cutOff()]) {
    const { hint = 'no refusal' } = await new Commands(site, station).recover({});
    expect(guide.replaceAll('\nHint: ', '. ')).toContain(`Error: ${hint}\n`);
  }
});

it('does not wait for a backup that has long been still', async () => {
  const { site, run } = await struck();
  site.pass(3_600_000);
  await run({
    timing: { wallMs: () => site.nowMs, sleep: () => Promise.reject(new Error('it waits')) },
  });
});

it('lets a restore supersede machines that it cannot reach only with consent, and never with a target of its own', async () => {
  const { site, station } = await cutOff();
  const commands = new Commands(site, station);
  const options = { without: ['m2', 'm3'], at: '3' };
  const records = (): unknown =>
    /^KV_SUPERSEDES=(\w+):/m.exec(station.files.get('m1/etcd.env') ?? '')?.[1];
  const script = { hasAgreed: false, ask: undefined };
  const files = new Map(station.files);
  expect((await commands.restore(options, script)).hint).toMatch(
    /m2 on 10.0.0.2.*m3 on 10.0.0.3.*--backup.*--yes/s,
  );
  expect((await commands.restore(options, { ...script, ask: () => 'n' })).hint).toContain(
    'nothing was changed',
  );
  expect(station.files).toEqual(files);

  expect((await commands.restore(options, AGREES)).output).toContain(
    'This restore supersedes the old cluster',
  );
  expect(records()).toBe(site.farQuorum()?.[0]?.disk?.etcdId);
  const drill = await commands.restore({ ...options, backup: '/mnt/drill' }, script);
  expect(drill.output).toContain('The old cluster is not superseded');
  expect(records()).toBeUndefined();

  await commands.restore(options, AGREES);
  await cancelRestore(station.draft());
  expect(records()).toBeUndefined();
  expect(site.farQuorum()).toHaveLength(2);
});

it('does not take the machine of an earlier drill for that of the old cluster', async () => {
  const { site, machines, station } = await struck();
  for (const machine of machines) {
    const { install } = machine;
    machine.isOn = true;
    machine.install = install && { ...install, manifest: { ...install.manifest, dataId: 'drill' } };
  }
  const { hint } = await new Commands(site, station).restore(
    {},
    { hasAgreed: false, ask: undefined },
  );
  expect(hint).toContain('m1 on 10.0.0.1: it does not have this member');
});

const at = (term: number, index: number): Position => ({ term, index, revision: index });

const disk = (id: string, last: Position, more: Partial<DiskCopy>): Candidate => ({
  id,
  kind: 'disk',
  isEvicted: false,
  copy: {
    ...{ etcdId: 'a1', last, committed: last, timeMs: 0, folder: '', isSetAside: false },
    ...{
      label: '',
      memberId: id,
      voters: [],
      overruled: [],
      outline: '',
      hasConflict: false,
      ...more,
    },
  },
});

it('does not compare terms across a forced start, and leaves a real fork to the operator', () => {
  const forced = disk('m1', at(3, 20), { identity: 'new', forced: { from: 'old', index: 10 } });
  const rank = (last: Position, records: string[] = []): string[][] => {
    const all = [disk('m2', last, { identity: 'old' }), forced];
    const { current, rivals } = rankCandidates(all, ['a1'], records);
    return [current, rivals].map((some) => some.map(({ id }) => id));
  };
  expect(rank(at(9, 15))).toEqual([['m1'], []]);
  expect(rank(at(9, 25))).toEqual([['m1'], ['m2']]);
  expect(rank(at(9, 25), ['a1-old:x'])).toEqual([['m1'], []]);
});

it('asks for the history before a restore without a test, if a recovery has begun a second one', async () => {
  const { site, machines, station, state, run } = await struck();
  await run({});
  site.nowMs += 1000;
  site.write(machines.slice(0, 2), 3);
  site.backUp(machines.slice(0, 2));
  for (const machine of machines) machine.isRunning = false;
  site.settle();
  const before = state();
  const untested = (history?: string): Promise<readonly string[]> => {
    const draft = station.draft();
    const surroundings = surroundingsOf(draft, station.reach(), AGREES);
    return restoreWith(draft, { skipsCheck: true, history }, surroundings);
  };
  await expect(untested()).rejects.toThrow(/needs --history:(\n.* of cluster .*){2}$/);
  expect(state()).toEqual(before);
  const [, newest] = /:\n {2}(\S+)/.exec(await untested().then(String, String)) ?? [];
  const [, oldest] = /\n {2}(\S+)[^\n]*$/.exec(await untested().then(String, String)) ?? [];
  await expect(untested(oldest)).rejects.toThrow(`${String(newest)} has run in its place`);
  expect(await untested(newest)).toContainEqual(expect.stringContaining('restore is prepared'));
});

it('records the writes that a restore without a test gives up', async () => {
  const { station } = await struck();
  const draft = station.draft();
  const options = { skipsCheck: true, at: '2', without: ['m3'] };
  await restoreWith(draft, options, surroundingsOf(draft, station.reach(), AGREES));
  expect(station.description.predecessors).toMatchObject([{ givenUpRevision: 4 }]);
  const again = station.draft();
  await restoreWith(again, options, surroundingsOf(again, station.reach(), AGREES));
  expect(station.description.members.map(({ name }) => name)).toEqual(['m1', 'm2']);
});
