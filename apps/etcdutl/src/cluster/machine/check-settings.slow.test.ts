/** Goal: settings that would fail are refused before a member stops for them. Method: ask the real daemon, and buckets on this machine. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { BucketServer, freePort, temporaryDirectory } from '@kv/harness';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { kvutl } from '../../testing/directories.js';
import { withBucketSettings } from '../../bucket-settings.js';
import { createCluster } from '../folder/open.js';
import { settingsProblem } from '../folder/settings-check.js';
import { describePrograms } from '../installation.js';
import { localSettings } from '../model/installed.js';
import { checkBucket, checkSettings, requireRestartable } from './check-settings.js';
import { practiceMachine } from './laptop/machines.js';
import { readMemberCopy } from './member-copy.js';

const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: 'folder',
  AWS_SECRET_ACCESS_KEY: 'hunter2',
  AWS_REGION: 'us-east-1',
};

beforeEach(() => {
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
});
afterEach(() => {
  vi.unstubAllEnvs();
});

it.each([
  ['ETCD_QUOTA_BACKEND_BYTES', '8589934592', 'accepted'],
  ['ETCD_QUOTA_BACKEND_BYTES', '8GB', 'without a unit'],
  ['LOG_LEVEL', 'debug', 'did you mean ETCD_LOG_LEVEL?'],
  ['ETCD_LOG_LEVL', 'debug', 'did you mean log-level?'],
  ['ETCD_FORCE_NEW_CLUSTER', 'true', 'remove all other members'],
])('says of %s=%s: %s', async (name, value, text) => {
  expect((await settingsProblem(new Map([[name, value]]), new Map())) ?? 'accepted').toContain(
    text,
  );
});

it('asks new programs about settings that the former ones have accepted', async () => {
  using directory = temporaryDirectory();
  await createCluster(directory.path, { members: ['m1=127.0.0.1'], backup: '/backup' });
  const { places } = practiceMachine(directory.path, 'm1');
  const given = readMemberCopy(join(directory.path, 'm1'));
  const url = 'http://127.0.0.1:2379';
  const copy = { ...given, settings: new Map(given.settings).set('ETCD_LISTEN_CLIENT_URLS', url) };
  const installedBy = (programs: string) => ({
    manifest: { ...copy.manifest, programs },
    settings: localSettings(copy.settings, places),
    text: '',
    isEdited: false,
  });
  const [former, same] = [installedBy('0.7.0 (3b2a462)'), installedBy(describePrograms())];
  const refusal = `${url} has no TLS`;
  expect((await checkSettings(copy, former, places)).obstacles.join()).toContain(refusal);
  await expect(requireRestartable(former)).rejects.toThrow(refusal);
  await requireRestartable(same);
});

it('refuses a bucket that denies access, but only if its settings change', async () => {
  await using server = createServer((_, response) => {
    response
      .writeHead(403, { connection: 'close' })
      .end('<Error><Code>InvalidAccessKeyId</Code><Message>Unknown key</Message></Error>');
  });
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const settings = new Map(
    Object.entries({
      ...CREDENTIALS,
      ETCD_BACKUP_DIR: `s3://bucket?endpoint=http://127.0.0.1:${port}`,
    }),
  );
  const { obstacles } = await checkBucket(settings, undefined);
  expect(obstacles.join()).toContain('InvalidAccessKeyId');
  expect(obstacles.join()).not.toContain('hunter2');
  expect(await checkBucket(settings, settings)).toEqual({ obstacles: [], warnings: [] });
  await using bucket = await BucketServer.start();
  const working = new Map(settings).set('ETCD_BACKUP_DIR', bucket.address);
  expect(await checkBucket(working, settings)).toEqual({ obstacles: [], warnings: [] });
  expect(bucket.requests).not.toEqual([]);
});

it('only warns if a small member cannot reach a changed bucket', async () => {
  const before = new Map(Object.entries(CREDENTIALS));
  const address = `s3://bucket?endpoint=http://127.0.0.1:${await freePort()}`;
  const large = new Map(before).set('ETCD_BACKUP_DIR', address);
  const small = new Map(large).set('ETCD_LEADER_PRIORITY', '-1');
  expect((await checkBucket(large, before)).obstacles).toHaveLength(1);
  const { obstacles, warnings } = await checkBucket(small, before);
  expect(obstacles).toEqual([]);
  expect(warnings.join()).toContain('will pause while this member leads');
});

it("verifies a cluster's backup with the folder's credentials, unless the operator has some", async () => {
  using directory = temporaryDirectory();
  await using bucket = await BucketServer.start();
  await createCluster(directory.path, {
    members: ['m1=127.0.0.1'],
    backup: bucket.address,
    settings: CREDENTIALS,
  });
  await kvutl('snapshot', 'verify', directory.path);
  expect(new Set(bucket.requests.map(({ user }) => user))).toEqual(new Set(['folder']));
  expect(process.env).not.toHaveProperty('AWS_ACCESS_KEY_ID');
  vi.stubEnv('AWS_PROFILE', 'own');
  expect(
    await withBucketSettings(CREDENTIALS, () => Promise.resolve(process.env['AWS_ACCESS_KEY_ID'])),
  ).toBeUndefined();
});
