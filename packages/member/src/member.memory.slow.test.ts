/** Goal: neither a restart nor the log that is kept for others fills a member's memory. Method: members in memory, with a gauge that the test sets. */
import { silentLogger } from '@kv/base';
import { MemoryBudget } from '@kv/load';
import { kvService, maintenanceService } from '@kv/proto';
import { toIndex } from '@kv/raft';
import { expect, it, onTestFinished } from 'vitest';
import type { MemoryUse } from './ports/memory.js';
import { HistoryFile } from './replication/conflict/history-file.js';
import { MemoryCluster, MemoryMember, type MemoryMemberOptions } from './testing/index.js';
import { seededRandom } from './testing/memory-member.js';
import { put } from './testing/requests.js';

const MIB = 1024 * 1024;
const useOf = (mebibytes: number): MemoryUse => ({
  of: 'process',
  usedBytes: mebibytes * MIB,
  limitBytes: 250 * MIB,
});
const almostFull = (): MemoryUse => useOf(200);

async function open(options: MemoryMemberOptions = {}): Promise<MemoryMember> {
  const member = await MemoryMember.open(options);
  onTestFinished(() => member.stop());
  return member;
}

async function write(member: MemoryMember, mebibytes: number, valueBytes = MIB / 8): Promise<void> {
  for (let n = 0; n * valueBytes < mebibytes * MIB; n++) {
    await member.call(kvService.put, put(`k${n}`, String(n).padEnd(valueBytes)));
  }
}

function logMebibytes({ member }: MemoryMember): number {
  const { log } = member.context().storage;
  const entries = log.entries(log.firstIndex(), toIndex(log.lastIndex() + 1), Infinity);
  return Math.round(entries.reduce((bytes, { data }) => bytes + data.length, 0) / MIB);
}

it('frees the entries that a start has read, without any further write', async () => {
  const member = await open();
  await write(member, 4);
  await member.restart();
  expect(logMebibytes(member)).toBe(4);
  await member.clock.advance(20_000);
  expect(logMebibytes(member)).toBe(2);
});

it('reads only the newest entries if its memory is almost full, and still knows its commit history', async () => {
  let memory = useOf(100);
  const member = await open({ memory: () => memory });
  const history = (): string =>
    new HistoryFile(member.member.context().storage, {
      fileSystem: member.disk,
      logger: silentLogger,
    }).history.encode();
  await write(member, 4, 10_000);
  await member.restart();
  const marks = history().replace(/ \S+$/, '');
  memory = almostFull();
  await member.restart();
  expect(logMebibytes(member)).toBe(2);
  expect(member.member.context().storage.recovered.entriesBytes).toBeGreaterThan(4 * MIB);
  expect(history().slice(0, marks.length)).toBe(marks);
});

it('gives up the log that a backup lacks before it would refuse writes', async () => {
  let memory = useOf(100);
  const member = await open({
    memory: () => memory,
    budget: new MemoryBudget({ limitBytes: 8 * MIB }),
  });
  member.member.backupSource().keepFrom(0);
  await write(member, 3);
  expect(logMebibytes(member)).toBe(3);
  memory = useOf(195);
  await member.clock.advance(2000);
  expect(logMebibytes(member)).toBe(1);
});

it.each([1, 2])(
  'almost full members agree after crashes, and catch up from a snapshot (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const cluster = await MemoryCluster.open(3, {}, seed, undefined, { memory: almostFull });
    onTestFinished(() => cluster.stop());
    const leader = await cluster.leader();
    const absent = cluster.others(leader)[random(2)] ?? leader;
    await write(leader, 0.1);
    await absent.powerOff();
    await write(leader, 3, 10_000 + random(30_000));
    const { store } = leader.member.context().storage;
    const { hash } = await leader.call(maintenanceService.hashKV, { revision: 0n });
    for (const member of cluster.others(absent)) {
      await member.restart();
      await member.crash({ disk: 'sectors' });
    }
    await absent.start();
    for (const member of cluster.members) {
      await cluster.until(
        () => member.member.context().storage.store.revision === store.revision,
        'it has caught up',
      );
      expect((await member.call(maintenanceService.hashKV, { revision: 0n })).hash).toBe(hash);
    }
    expect(absent.member.context().storage.log.firstIndex()).toBeGreaterThan(store.revision);
  },
);
