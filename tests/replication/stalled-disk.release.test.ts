/**
 * Goal: a serving member of a cluster never syncs on its main thread, and so keeps responding while its syncs hang.
 * Method: strace lists the syncs of each thread during all kinds of work, and the harness stalls the disks of real processes.
 */
import { readFileSync } from 'node:fs';
import { Cluster, eventually, need, needs, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';

const TEST_MS = 300_000;

it(
  'other threads make all syncs, including that of each new header of db-wal',
  { ...needs(need.programs('strace')), timeout: TEST_MS },
  async () => {
    using folder = temporaryDirectory();
    const trace = `${folder.path}/trace`;
    const wrapper = [
      'strace',
      '-D',
      '-f',
      '-y',
      '-s0',
      '-o',
      trace,
      '--trace=fsync,fdatasync,pwrite64',
    ];
    await using cluster = await Cluster.start({
      members: [{}, {}, { wrapper }],
      args: ['--autopilot', '--snapshot-count=10', '--snapshot-catchup-entries=10'],
      hasNetworkFaults: true,
    });
    const [leader, , traced] = cluster.three;
    const write = async (): Promise<void> => {
      for (let n = 0; n < 40; n++)
        await eventually(() => leader.client.put('key', 'v'.repeat(5000)));
    };
    const readCalls = (): string[] => readFileSync(trace, 'utf8').split('\n');
    for (const { process } of cluster.members) await process.listenedToBy(2);
    await traced.kill();
    await write();
    cluster.network.isolate(traced);
    await traced.launch().line('serving peer traffic');
    const atStart = readCalls().length;
    cluster.network.heal();
    await traced.process.line('applied snapshot');
    await cluster.lead(traced);
    await write();
    await eventually(() => traced.client.compact());
    // A defragmentation ends with a checkpoint, so the next commit restarts the WAL. Other restarts depend on timing.
    for (let restart = 0; restart < 2; restart++) {
      await traced.kvctl('defrag', '--command-timeout=60s');
      await write();
    }
    await traced.kvctl('snapshot', 'save', traced.path('backup'));
    await cluster.expectAgreement();

    const calls = readCalls()
      .slice(atStart, -1)
      .filter((call) => /^\d+ +\w+\(/.test(call));
    const onMain = calls.filter((call) => parseInt(call) === traced.process.pid);
    expect(onMain.join()).toContain('.wal>');
    expect(onMain.filter((call) => /sync\(|\/db(-wal)?>/.test(call))).toEqual([]);
    // The tests of power loss assume that a restarted WAL's header is durable before any frame is overwritten.
    const afterHeaders = calls.flatMap((call, at) =>
      /db-wal>.*, 32, 0\b/.test(call)
        ? (calls.slice(at + 1).find((next) => parseInt(next) === parseInt(call)) ?? [])
        : [],
    );
    expect(afterHeaders.length).toBeGreaterThan(1);
    for (const call of afterHeaders) expect(call).toMatch(/sync\(.*db-wal>/);
  },
);

it(
  'members of each engine serve reads and probes while all disks stall',
  { ...needs(need.diskFaults()), timeout: TEST_MS },
  async () => {
    await using cluster = await Cluster.start({
      members: ['sqlite', 'rocksdb', 'leveldb'].map((engine) => ({
        args: [`--storage-engine=${engine}`],
      })),
      args: ['--election-timeout=2000'],
      hasDiskFaults: true,
    });
    const leader = await cluster.leader();
    // This ends with a checkpoint, so SQLite's next commit syncs.
    await cluster.kvctl('defrag', '--command-timeout=60s');
    for (let n = 0; n < 20; n++) await leader.client.put('key', 'old');
    for (const { client } of cluster.members) await client.get('key');
    const { raftTerm } = await leader.client.status();
    for (const { disk } of cluster.members) disk.stall();
    for (let round = 0; round < 3; round++) {
      await expect(leader.client.put('key', 'new', 1500)).rejects.toThrow();
      for (const { client, clientUrl } of cluster.members) {
        expect(await client.get('key')).toBe('old');
        for (const path of ['livez', 'metrics'])
          expect((await fetch(`${clientUrl}/${path}`)).status).toBe(200);
      }
    }
    for (const { disk } of cluster.members) disk.heal();
    await leader.client.put('key', 'last');
    expect((await leader.client.status()).raftTerm).toBe(raftTerm);
  },
);
