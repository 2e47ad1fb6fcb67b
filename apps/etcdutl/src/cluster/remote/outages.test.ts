/** Goal: each command is judged by the whole cluster, and says why. Method: examples in the model of outages, and a few of its episodes. */
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { hostOf } from '../../testing/cluster-hosts.js';
import { SSH, type Faults } from '../../testing/cluster-network.js';
import { runOutages } from '../../testing/cluster-outages.js';
import { World } from '../../testing/cluster-world.js';
import { init } from '../folder/init.js';
import { issue, renew } from '../folder/issue.js';
import { remove, replace, add } from '../folder/membership.js';
import { revoke } from '../folder/revoke.js';
import { set } from '../folder/set.js';
import { sync } from '../folder/sync.js';
import { problem } from '../model/problem.js';
import { describeStatus } from '../plan/status.js';
import { applyFolder } from './apply.js';
import { Hosts } from './observe.js';

const DAY_MS = 86_400_000;
const url = (n: number): string => `https://10.0.0.${n}:2379`;

async function withFaults(faults: Partial<Faults>): Promise<World> {
  const world = await applied();
  world.state.faults = { cuts: [], hung: [], nowMs: world.nowMs, offsetsMs: {}, ...faults };
  return world;
}

const statusText = async (world: World): Promise<string> =>
  describeStatus(await world.status()).join('\n');

it('keeps every promise through a few outages', { timeout: 120_000 }, async () => {
  expect((await runOutages(1, 3, ['stop', 'recover'])).size).toBeGreaterThan(0);
});

it('shows a stopped member, a hung one, a wrong clock and a folder that was not applied', async () => {
  const world = await withFaults({ hung: [url(2)], offsetsMs: { [url(1)]: 3 * 3_600_000 } });
  world.stop('m3');
  world.edit('m3', 'ETCD_LOG_LEVEL=warn');
  const text = await statusText(world);
  expect(text).toMatch(/^m1 .* no-quorum .* 3 hours ahead .* current$/m);
  expect(text).toMatch(/^m2 .* hung .* ok .* current$/m);
  expect(text).toMatch(/^m3 .* stopped .* ok .* behind$/m);
  expect(text).toContain("the clock of m1's machine is 3 hours ahead");
});

it('calls the folder outdated if the machines have the change of another copy', async () => {
  const world = await applied();
  const files = new Map(world.state.files);
  await world.run((draft) => set(draft, { ETCD_LOG_LEVEL: 'warn' }));
  await world.run(world.apply());
  expect(await statusText(world)).toContain('No problem was found');
  world.state = { ...world.state, files };
  expect(await statusText(world)).toContain('prod is an outdated copy');
});

it('names the revocation that a synced copy lacks, and the command that adds it', async () => {
  const world = await applied();
  await world.run((draft) => issue(draft, 'app'));
  const files = new Map(world.state.files);
  await world.run((draft) => revoke(draft, 'app'));
  await world.run(world.apply({ names: ['m1'] }));
  const [serial = ''] = world.description.revoked ?? [];
  world.state = { ...world.state, files };
  await world.run(sync);
  const text = await statusText(world);
  expect(text).toContain('prod lacks revocations that are installed on m1.');
  expect(text).toContain(`kvutl cluster revoke prod --serial ${serial}`);
  expect(text).not.toContain('have not reached');
});

it('advises the replacement of a lost machine only while a quorum can carry it out', async () => {
  const others = ['workstation', SSH, url(1), url(2)];
  const world = await withFaults({ cuts: others.map((each) => [each, url(3)]) });
  expect(await statusText(world)).toContain('replace prod m3=HOST');
  world.stop('m2');
  const text = await statusText(world);
  expect(text).toMatch(/If you cannot bring them together, run `kvutl cluster recover prod`/);
  expect(text).toContain('kvutl cluster start prod m2');
  expect(text).not.toContain('replace');
});

it('advises a recovery, and no start, when most disks are lost', async () => {
  const world = await applied();
  const wipe = (name: string) =>
    world.run(world.operate({ type: 'wipe', setsAside: true }, [name]));
  await wipe('m3');
  expect(await statusText(world)).toMatch(/start prod m3`\. It gets its data from a quorum/);
  await wipe('m2');
  const text = await statusText(world);
  expect(text).toMatch(/Too few voters were seen with their data.*kvutl cluster recover prod/);
  expect(text).not.toContain('kvutl cluster start');
  await wipe('m1');
  expect(await statusText(world)).toMatch(/If this one has run before, run `kvutl cluster recover/);
});

it('advises a recovery with the new addresses when no machine is found', async () => {
  const cuts = [1, 2, 3].flatMap((n) =>
    ['workstation', SSH].map((from) => [from, url(n)] as const),
  );
  expect(await statusText(await withFaults({ cuts }))).toMatch(/recover prod`.*NAME=HOST/);
});

it('mentions the end of a maintenance only if the quorum depends on it', async () => {
  const world = await applied();
  await world.run(world.operate({ type: 'stop', isMaintenance: true }, ['m3']));
  expect(await statusText(world)).not.toContain('start prod m3');
  world.stop('m2');
  expect(await statusText(world)).toContain('Ask the operator who has stopped m3');
});

it('does not advise `apply` again for a member that has got its change during maintenance', async () => {
  const world = await applied();
  await world.run(world.operate({ type: 'stop', isMaintenance: true }, ['m3']));
  await world.run((draft) => set(draft, { ETCD_SNAPSHOT_COUNT: '7' }));
  expect(await statusText(world)).toContain('have not reached m1, m2, m3');
  await world.run(world.apply({ names: ['m3'] }));
  expect((await world.status()).problems).toMatchObject([
    { text: 'the folder has changes that have not reached m1, m2' },
  ]);
});

it('does not take the successor of a replaced member for the one in an outdated folder', async () => {
  const world = await applied();
  const files = new Map(world.state.files);
  world.stop('m3');
  await world.run((draft) => replace(draft, 'm3=10.0.0.9'));
  await world.run(world.apply());
  world.state = { ...world.state, files };
  const text = await statusText(world);
  expect(text).toMatch(/^m3 +10\.0\.0\.3 +stopped /m);
  expect(text).toMatch(/has m3 at https:\/\/10\.0\.0\.9:2380.*kvutl cluster sync prod/);
  expect(text).not.toMatch(/cluster (start|replace)/);
});

it('advises an archive only for the new machine, which may lack the programs', async () => {
  const world = await applied();
  await world.run((draft) => add(draft, 'm4=10.0.0.4'));
  expect(await statusText(world)).not.toContain('--archive');
  world.programs = '';
  expect(await statusText(world)).toContain('kvutl cluster apply prod m4 --archive FILE');
});

it('changes no machine if one has programs that are too old, even if an archive could plan for it', async () => {
  const world = await applied();
  await world.run((draft) => set(draft, { ETCD_LOG_LEVEL: 'warn' }));
  const observe = () => Promise.reject(problem('too-old', 'go through the previous release'));
  const hosts = new Hosts((name) => ({
    ...hostOf(world, name),
    ...(name === 'm2' && { observe }),
  }));
  const consent = { setsAside: false };
  const options = { names: [], isDryRun: false, consent, waitMs: 0, hosts, print: () => undefined };
  await expect(world.run((draft) => applyFolder(draft, options))).rejects.toThrow(
    'no machine was changed, because there is no plan for:\nm2: go through the previous release',
  );
});

it('does not advise starting a member on data that the folder has given up', async () => {
  const world = await applied();
  world.stop('m3');
  expect(await statusText(world)).toContain('kvutl cluster start prod m3');
  await world.run((draft) => replace(draft, 'm3'));
  const text = await statusText(world);
  expect(text).toContain('m3 is stopped. Do not start it');
  expect(text).not.toContain('kvutl cluster start');
});

it('names the member without which a stop, a removal or an apply leaves no quorum', async () => {
  const world = await withFaults({});
  world.stop('m3');
  await expect(world.run((draft) => remove(draft, 'm2'))).rejects.toThrow(
    'removing m2 costs the cluster its quorum: m3',
  );
  await world.run(world.operate({ type: 'stop' }, ['m2']));
  expect(world.printed.join()).toContain('stopping m2 costs the cluster its quorum: m3');
  await expect(world.run(world.apply({ names: ['m1'] }))).rejects.toThrow(
    'no quorum there: m2 is stopped; m3 is stopped',
  );
  await world.run(world.operate({ type: 'start', waitMs: 0 }));
  await world.run(world.operate({ type: 'stop' }, ['m2']));
  expect(world.printed).toEqual([]);
});

it.each([
  [[1], 'm1', 'is the leader'],
  [[2], 'm2', 'is connected to the leader'],
  [[1, 2], 'm2', 'is connected to another member'],
])('keeps a voter that the workstation cannot reach (hidden: %j)', async (hidden, name, fact) => {
  const world = await withFaults({ cuts: hidden.map((n) => ['workstation', url(n)]) });
  await expect(world.run((draft) => replace(draft, name))).rejects.toThrow(fact);
});

it('restarts the leader last, and leaves out a member in maintenance', async () => {
  const world = await applied();
  await world.run(world.operate({ type: 'restart', waitMs: 0 }));
  expect(world.acts.map(({ name }) => name)).toEqual(['m2', 'm3', 'm1']);
  await world.run(world.operate({ type: 'stop', isMaintenance: true }, ['m3']));
  await expect(world.run(world.operate({ type: 'restart', waitMs: 0 }))).rejects.toThrow(
    'm3 is stopped for maintenance',
  );
  await world.run(world.operate({ type: 'start', waitMs: 0 }));
  expect(world.serving()).toHaveLength(2);
});

it('says how to start a replacement whose machine is still in maintenance', async () => {
  const world = await applied();
  await world.run(world.operate({ type: 'stop', isMaintenance: true }, ['m3']));
  await world.run((draft) => replace(draft, 'm3'));
  expect(await world.run(world.apply({ setsAside: true }))).toContain(
    '`kvutl cluster start prod m3`',
  );
  await world.run(world.operate({ type: 'start', waitMs: 0 }, ['m3']));
  expect(world.serving()).toHaveLength(3);
});

it('uninstalls a whole cluster only after it was stopped', async () => {
  const world = await applied();
  await expect(world.run(world.operate({ type: 'uninstall' }))).rejects.toThrow('still runs');
  await world.run((draft) => add(draft, 'm4=10.0.0.4'));
  await world.run(world.operate({ type: 'stop' }));
  expect(world.printed).toContain('m4 is not installed on its machine.');
  await world.run(world.operate({ type: 'uninstall' }));
  expect([...world.state.machines.values()].map(({ text }) => text)).toEqual(['', '', '']);
});

it("names the workstation's clock if its certificates come from the future, until they are renewed", async () => {
  const world = await withFaults({});
  world.nowMs += 2 * DAY_MS;
  await world.run(renew);
  await expect(world.run(world.apply())).rejects.toThrow(
    /^(?!.*cluster stop).*by the clocks of m1, m2, m3/s,
  );
  expect(world.printed).toContain('Warning: the clock of this workstation is 2 days ahead.');
  world.nowMs -= 2 * DAY_MS;
  await world.run(renew);
  expect(await world.run(world.apply())).toContain('All members have the folder');
});

it('refuses three members on one machine before it installs the first', async () => {
  const world = new World();
  await world.run((draft) => init(draft, { members: ['a=h:2379', 'b=h:2389', 'c=h:2399'] }));
  await expect(world.run(world.apply())).rejects.toThrow('a, b, c are all on h');
  expect(world.acts).toEqual([]);
});
