// Goal: a member that is started with the wrong WAL directory says where its WAL is, and never starts a new one.
// Method: restart a member on an in-memory disk with different WAL directories.
import { expect, it } from 'vitest';
import { kvService } from '@kv/proto';
import { MemoryMember } from '../testing/index.js';
import { pairs, put, range } from '../testing/requests.js';

/** Returns a member that was killed after it acknowledged a write, but before the write reached its store. */
async function killedMember(walDir: string): Promise<MemoryMember> {
  const m = await MemoryMember.open({ config: { walDir } });
  await m.call(kvService.put, put('a', '1'));
  await m.powerOff({ commitsKept: 0, disk: 'none' });
  return m;
}

it('the log is named when the flag is forgotten, wrong, or new', async () => {
  const apart = await killedMember('/log');
  for (const walDir of ['', '/other']) {
    apart.reconfigure({ walDir });
    await expect(apart.start()).rejects.toMatchObject({
      code: 'config_mismatch',
      message: expect.stringContaining('start with --wal-dir=/log,') as string,
    });
  }
  apart.reconfigure({ walDir: '/log' });
  await apart.start();
  expect(pairs((await apart.call(kvService.range, range('a'))).kvs)).toEqual(['a=1']);
  await apart.stop();
  const usual = await killedMember('');
  usual.reconfigure({ walDir: '/log' });
  await expect(usual.start()).rejects.toMatchObject({
    message: expect.stringContaining('start with --wal-dir=/data/member/wal,') as string,
  });
});

it('a log that is nowhere is not replaced by a new one, though the store is still empty', async () => {
  const m = await killedMember('/log');
  for (const name of m.disk.list('/log')) m.disk.remove(`/log/${name}`);
  await expect(m.start()).rejects.toMatchObject({
    code: 'damaged_data',
    message: expect.stringContaining('the last start had it in /log') as string,
  });
});

it('a log whose files were moved is used where it is, and found there the next time', async () => {
  const m = await killedMember('/log');
  m.disk.makeDirectory('/new');
  for (const name of m.disk.list('/log'))
    m.disk.place(`/new/${name}`, m.disk.content(`/log/${name}`));
  for (const name of m.disk.list('/log')) m.disk.remove(`/log/${name}`);
  m.reconfigure({ walDir: '/new' });
  await m.start();
  await m.powerOff();
  m.reconfigure({ walDir: '' });
  await expect(m.start()).rejects.toMatchObject({
    message: expect.stringContaining('start with --wal-dir=/new,') as string,
  });
});
