/** Data directories for the tests of offline operations, and ways to look at them. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Io } from '@kv/ctl';
import { fromText } from '@kv/ctl/grammar';
import { openStore } from '@kv/engine';
import { defaultMemberConfig, takeOver, tryOpening, type MemberConfig } from '@kv/member';
import { MvccStore } from '@kv/mvcc';
import { run } from '../run.js';

export const backup: string = fileURLToPath(new URL('../../testdata/backup.db', import.meta.url));
/** What etcdutl 3.7.1 answers to `hashkv` for that backup. */
export const BACKUP_STATE = { revision: 15, hash: 290_291_335 } as const;
export const FIRST_SEGMENT = '0000000000000000-0000000000000000.wal';

export interface Answer {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export async function kvutl(...args: readonly string[]): Promise<Answer> {
  const written = { stdout: '', stderr: '' };
  const io = {
    stdout: (text: string) => (written.stdout += text),
    stderr: (text: string) => (written.stderr += text),
  } as unknown as Io;
  return { code: await run(args.map(fromText), io), ...written };
}

export async function mustRun(...args: readonly string[]): Promise<Answer> {
  const answer = await kvutl(...args);
  if (answer.code !== 0) throw new Error(answer.stderr);
  return answer;
}

export const configOf = (dataDir: string, walDir = ''): MemberConfig => ({
  ...defaultMemberConfig,
  dataDir,
  walDir,
});

/** The takeover that the daemon runs, answered like a command. */
export function adopt(dataDir: string, walDir = ''): Promise<Answer> {
  return takeOver(configOf(dataDir, walDir)).then(
    (adopted) => ({ code: 0, stdout: adopted?.original ?? '', stderr: '' }),
    (error: unknown) => ({ code: 1, stdout: '', stderr: String(error) }),
  );
}

export const newFolder = (): string =>
  fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'kvutl-test-')));

/** Makes a restore keep the revisions and the history, so that its result can be compared with the backup. */
export const SAME_REVISIONS = '--bump-revision=0';

/** A stopped member of ours, whose log has a fixed, small length. */
export async function makeMember(dataDir: string, ...flags: readonly string[]): Promise<void> {
  await mustRun('snapshot', 'restore', backup, '--data-dir', dataDir, SAME_REVISIONS, ...flags);
  fs.truncateSync(join(dataDir, 'member/wal', FIRST_SEGMENT), 8192);
}

/** A stopped member of etcd. */
export async function makeEtcdMember(dataDir: string): Promise<void> {
  const ours = `${dataDir}.ours`;
  await makeMember(ours);
  await mustRun('export', '--data-dir', ours, '--output', dataDir);
  fs.truncateSync(join(dataDir, 'member/wal', FIRST_SEGMENT), 8192);
  for (const name of fs.readdirSync(join(ours, 'member/snap'))) {
    const path = join('member/snap', name);
    if (name.endsWith('.snap')) fs.copyFileSync(join(ours, path), join(dataDir, path));
  }
  fs.rmSync(ours, { recursive: true });
}

/** Opens the member as a start does, and returns the state of its store. */
export async function stateOf(
  dataDir: string,
  walDir = '',
): Promise<{ revision: number; hash: number }> {
  const path = join(dataDir, 'member/snap/db');
  await tryOpening(configOf(dataDir, walDir), { openBackend: (store) => openStore(store) });
  await using store = await MvccStore.open(await openStore(path));
  const task = store.hashKv();
  if (!('step' in task)) throw new Error(task.type);
  for (;;) {
    const found = task.step();
    if (found !== undefined) return { revision: found.hashRevision, hash: found.hash };
  }
}

/** Every name below a folder, with a digest of each file. */
export function contentsOf(folder: string, below = ''): Readonly<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const entry of fs.readdirSync(join(folder, below), { withFileTypes: true })) {
    const name = join(below, entry.name);
    const path = join(folder, name);
    if (entry.isDirectory())
      Object.assign(contents, { [name]: 'folder' }, contentsOf(folder, name));
    else if (entry.isSymbolicLink()) contents[name] = `link to ${fs.readlinkSync(path)}`;
    else contents[name] = createHash('sha1').update(fs.readFileSync(path)).digest('hex');
  }
  return contents;
}

export const namesBelow = (folder: string): readonly string[] =>
  fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
