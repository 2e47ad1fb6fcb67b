/** The scenarios that restore a backup from elsewhere than the release's own volume, and the steps that all restores share. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { newKeyPair } from '@kv/age';
import { Release, type Setting } from './release.js';
import { GATEWAY } from './rig/network.js';

const S3_PORT = '9000';

const secret = (name: string, stringData: object): object => {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
};

/** Takes the steps of the guide, and installs again with these values changed. */
export async function restoreWith(release: Release, changes: object): Promise<void> {
  const { rig, writer } = release;
  // A backup lags behind, so only a pause lets it hold every acknowledged write.
  await writer.stop();
  await rig.until('the backup has the last write', async () => {
    const status = await release.kvctl('backup', 'status', '--cluster', '--write-out=json');
    const revisions = [...status.matchAll(/"backup":\{"revision":(\d+)/g)];
    return revisions.some(([, revision]) => Number(revision) >= writer.revision);
  });
  await writer.verify();
  await release.uninstall();
  const selector = '--selector=app.kubernetes.io/instance=shop,app.kubernetes.io/name=etcd';
  await release.kubectl('delete', 'persistentvolumeclaim', selector);
  const claims = [...(await release.uids('persistentvolumeclaims')).keys()];
  assert.ok(claims.every((name) => !name.startsWith('data-')));
  writer.expectNewIdentity();
  writer.resume();
  await release.deploy('install', changes);
}

/** The claim is mounted read-only, and the restored cluster has more members than the one that wrote the backup. */
export async function restoreFromClaim(setting: Setting): Promise<void> {
  const backup = { enabled: true, unencrypted: true, interval: '1s' };
  await using release = await Release.install(setting, { replicaCount: 1, backup });
  await release.check(1);
  await restoreWith(release, {
    replicaCount: 2,
    backup: { enabled: false },
    restore: { enabled: true, existingClaim: `${release.name}-backup` },
  });
  await release.check(2);
}

/** The backup is encrypted, and the private key is deleted after the restore. */
export async function restoreFromBucket(setting: Setting): Promise<void> {
  const { rig, namespace } = setting;
  await using stack = new AsyncDisposableStack();
  const program = process.env['MOTO_SERVER'] ?? 'moto_server';
  const moto = spawn(program, ['-H', GATEWAY, '-p', S3_PORT], { stdio: 'ignore' });
  await once(moto, 'spawn');
  const exited = once(moto, 'exit');
  stack.defer(async () => {
    moto.kill('SIGKILL');
    await exited;
  });
  const endpoint = `http://${GATEWAY}:${S3_PORT}`;
  const create = (): Promise<Response> => fetch(`${endpoint}/backups`, { method: 'PUT' });
  await rig.until('the bucket exists', async () => (await create()).ok);

  const { identity, recipient } = await newKeyPair();
  const s3Url = `s3://backups/${namespace}?endpoint=${endpoint}`;
  const release = stack.use(
    await Release.install(setting, {
      replicaCount: 1,
      backup: { enabled: true, interval: '1s', s3Url, recipients: [recipient] },
      s3: { existingSecret: 'bucket', region: 'us-east-1' },
    }),
  );
  // With these made-up credentials, the SDK asks no other source.
  const credentials = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' };
  const variables = { ...credentials, AWS_EC2_METADATA_DISABLED: 'true' };
  await rig.apply(namespace, secret('bucket', variables), secret('age', { identity }));
  await release.check(1);
  await restoreWith(release, { restore: { enabled: true, identitySecret: 'age' } });
  await release.check(1);
  await release.kubectl('delete', 'secret', 'age');
  await release.deletePods(0);
  await release.check(1);
}
