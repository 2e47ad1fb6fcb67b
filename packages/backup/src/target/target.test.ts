/** Goal: the backup targets behave alike. Method: the same contract suite runs against each of them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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
