/** Goal: only an explicit record stops a member, and soon. Method: sources in memory, and a fake clock. */
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as settled } from 'node:timers/promises';
import { parseSupersessions, type Supersession } from '@kv/backup';
import { silentLogger } from '@kv/base';
import { temporaryDirectory } from '@kv/harness';
import { FakeClock } from '@kv/member/testing';
import { expect, it, onTestFinished } from 'vitest';
import {
  FIRST_LOOK_MS,
  POLL_MS,
  refuseSuperseded,
  SupersessionGuard,
  type SupersessionParts,
} from './supersession-guard.js';

type Source = () => Promise<readonly Supersession[]>;

const saying =
  (text: string): Source =>
  () =>
    Promise.resolve(parseSupersessions(text));
const hung: Source = () => new Promise(() => undefined);

function newDataDir(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  mkdirSync(join(directory.path, 'member'));
  return directory.path;
}

function guarded(sources: Record<string, Source>, parts: Partial<SupersessionParts> = {}) {
  const clock = new FakeClock();
  const seen: { error?: Error; hasLooked?: true } = {};
  const guard = new SupersessionGuard({
    dataDir: parts.dataDir ?? newDataDir(),
    name: 'm1',
    own: () => ({ clusterId: 'a1', identity: 'old' }),
    configured: '',
    sources: () => new Map(Object.entries(sources)),
    clock,
    logger: silentLogger,
    ...parts,
  });
  void guard.failed.then((error) => (seen.error = error));
  void guard.hasLooked.then(() => (seen.hasLooked = true));
  const pass = async (ms: number): Promise<void> => {
    await settled();
    await clock.advance(ms);
    await settled();
  };
  return { guard, seen, pass };
}

it('stops within 30 s of a record, although another source hangs', async () => {
  const sources = { 'a peer': hung, 'the backup': saying('') };
  const { seen, pass } = guarded(sources);
  await pass(POLL_MS);
  expect(seen.error).toBeUndefined();
  sources['the backup'] = saying('a1:b2');
  await pass(30_000);
  expect(seen.error?.message).toContain('as the backup records');
});

it('is not stopped by the record of another cluster or founding, or by a malformed one', async () => {
  const { seen, pass } = guarded({ peer: saying('a2:b2 a1-other:b2 a1 a1: :b2') });
  await pass(3 * POLL_MS);
  expect(seen).toEqual({ hasLooked: true });
});

it('is kept down by no source that hangs or fails', async () => {
  const { seen, pass } = guarded({ backup: hung, peer: () => Promise.reject(new Error('down')) });
  await pass(FIRST_LOOK_MS);
  expect(seen).toEqual({ hasLooked: true });
});

it('remembers a record, until the operator overrules that one recovery', async () => {
  const dataDir = newDataDir();
  await guarded({ backup: saying('a1-old:first') }, { dataDir }).pass(0);
  expect(() => {
    refuseSuperseded(dataDir, 'm1');
  }).toThrow('has superseded the cluster a1');
  renameSync(join(dataDir, 'member/superseded'), join(dataDir, 'member/overruled'));
  refuseSuperseded(dataDir, 'm1');
  const sources = { backup: saying('a1-old:first') };
  const { seen, pass } = guarded(sources, { dataDir });
  await pass(POLL_MS);
  expect(seen.error).toBeUndefined();
  sources.backup = saying('a1:second');
  await pass(POLL_MS);
  expect(seen.error).toBeDefined();
});

it('writes its records until the target takes them, but none that names its own cluster', async () => {
  const attempts: string[] = [];
  const publish = ({ clusterId }: Supersession): Promise<void> =>
    attempts.push(clusterId) === 1 ? Promise.reject(new Error('down')) : Promise.resolve();
  const { guard, pass } = guarded({}, { configured: 'a0:a1,a1:b2', publish });
  guard.publish();
  await pass(60_000);
  await pass(60_000);
  expect(attempts).toEqual(['a0', 'a0']);
});

it('supersedes the old cluster after a forced start, with one record across restarts', () => {
  const parts = { dataDir: newDataDir(), own: () => ({ clusterId: 'a1', identity: 'new' }) };
  const { records } = guarded({}, { ...parts, forcedFrom: 'old' }).guard;
  expect(records).toMatchObject([{ clusterId: 'a1', identity: 'old' }]);
  expect(guarded({}, { ...parts, forcedFrom: 'old' }).guard.records).toEqual(records);
  expect(guarded({}, parts).guard.records).toEqual(records);
});
