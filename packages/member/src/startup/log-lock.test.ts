// Goal: only one member at a time can use a WAL directory. Method: two members with separate data directories share one
// WAL directory on the real disk. Both run in this process, because the lock works the same within a process as between
// processes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { defaultMemberConfig } from '../ports/member-config.js';
import { Member } from '../member.js';

it('a second member on one log is refused; the first frees it by its end, also when it fails to start', async () => {
  const root = mkdtempSync(join(tmpdir(), 'kv-lock-'));
  onTestFinished(() => {
    rmSync(root, { recursive: true, force: true });
  });
  const walDir = join(root, 'log');
  const load = (name: string, more = {}): Promise<Member> =>
    Member.load({ ...defaultMemberConfig, dataDir: join(root, name), walDir, ...more });

  await expect(load('a', { name: 'unknown' })).rejects.toMatchObject({ name: 'MemberError' });
  const first = await load('a');
  await expect(load('b')).rejects.toMatchObject({
    code: 'config_mismatch',
    message: expect.stringContaining(`the log in ${walDir} is already locked`) as string,
  });
  await first.close();
  await (await load('a')).close();
});
