/** Goal: the backup targets behave alike. Method: the same contract suite runs against each of them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { MemoryTarget } from '../testing/memory-target.js';
import { targetContract } from '../testing/target-contract.js';
import { FolderTarget } from './folder.js';
import { IsolatedFolder } from './isolated-folder.js';
import { openTarget } from './open-target.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-backup-target-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

let count = 0;
describe('a folder', () => {
  targetContract(() => Promise.resolve(new FolderTarget(join(folder, `new/${++count}`))), {
    it,
    expect,
  });
});

it('reports the progress of a listing from the helper process, and still returns the files', async () => {
  const target = new IsolatedFolder(join(folder, `new/${++count}`));
  onTestFinished(() => {
    target.close();
  });
  await target.write('a/b', Readable.from([Buffer.from('x')]), new AbortController().signal);
  let reports = 0;
  expect(await target.list('', () => (reports += 1))).toEqual([{ name: 'a/b', bytes: 1 }]);
  expect(reports).toBeGreaterThan(1);
});

describe('a folder behind a helper process', () => {
  const open = (): Promise<IsolatedFolder> => {
    const target = new IsolatedFolder(join(folder, `new/${++count}`));
    onTestFinished(() => {
      target.close();
    });
    return Promise.resolve(target);
  };
  targetContract(open, { it, expect });
}, 60_000);

describe('memory', () => {
  targetContract(() => Promise.resolve(new MemoryTarget()), { it, expect });
});

it.each(['s3:/bucket/prefix', 'S3://bucket', 'gs://bucket'])(
  '%s is not taken for a folder',
  async (address) => {
    await expect(openTarget(address)).rejects.toMatchObject({ code: 'badAddress' });
  },
);
