/** Goal: a command on a live backup survives the expiry of a file that it has listed. Method: the test deletes the file after the listing. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Catalogue } from '@kv/backup';
import type { Io } from '@kv/ctl';
import { afterAll, expect, it } from 'vitest';
import { warnOfReusedRevisions, withBackup } from './continuous-backup.js';
import { kvutl, newFolder } from './testing/directories.js';

const root = newFolder();
afterAll(() => {
  fs.rmSync(root, { recursive: true });
});

it('lists again when a file has expired, and only then', async () => {
  const history = join(root, 'history-20300131T120000000Z-0000002a');
  fs.mkdirSync(history);
  for (const n of [4, 5]) {
    const name = `000000000000000${n}-2-be3eaafd-1-20300131T120000000Z.db`;
    fs.writeFileSync(join(history, name), '');
  }
  const read: number[] = [];
  const failing = withBackup(root, async ({ target, catalogue: { files } }) => {
    const { name = '', index = 0 } = files[0] ?? {};
    read.push(index);
    if (index === 4) fs.rmSync(join(root, name));
    try {
      for await (const _ of target.read(name));
    } finally {
      // Reads overlap, so another one may succeed after the one that failed.
      for await (const _ of target.read(files.at(-1)?.name ?? ''));
    }
    throw new Error('another cause');
  });
  await expect(failing).rejects.toThrow('another cause');
  expect(read).toEqual([4, 5]);
});

it.each([
  [10, 0, '--bump-revision=1000000000 --mark-compacted'],
  [10, 21, '--bump-revision=1000000000 --mark-compacted'],
  [10, 22, undefined],
  [30, 0, undefined],
])('a restore of revision %i of 30 with a bump of %i advises %s', (revision, bump, advice) => {
  const names = [10, 30].map(
    (n) =>
      `history-20300131T120000000Z-0000002a/00000000000000${n}-2-be3eaafd-${n}-20300131T120000000Z.db`,
  );
  const catalogue = new Catalogue(names.map((name) => ({ name, bytes: 1 })));
  let text = '';
  const io = { stderr: (line: string) => void (text += line) } as Io;
  const point = { history: catalogue.histories[0]?.id ?? '', index: revision, term: 2, revision };
  warnOfReusedRevisions(io, catalogue, point, bump);
  expect(/--bump-revision=\d+ --mark-compacted/.exec(text)?.[0]).toBe(advice);
});

it("asks whether the shared storage is mounted if a cluster's backup folder is empty", async () => {
  const folder = join(root, 'cluster');
  fs.mkdirSync(join(folder, 'backup'), { recursive: true });
  const flags = ['ENDPOINTS', 'CACERT', 'CERT', 'KEY'].map((name) => `ETCDCTL_${name}=unused\n`);
  fs.writeFileSync(join(folder, 'client.env'), `${flags.join('')}KVCTL_BACKUP=backup\n`);
  expect((await kvutl('snapshot', 'verify', folder)).stderr).toMatch(
    /Error: there is no backup\nHint: the members back up to /,
  );
});
