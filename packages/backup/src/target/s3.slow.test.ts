/**
 * Tests the S3 target. The contract suite runs against moto, an S3 mock server, if that is installed. The tests of
 * addresses and of a missing SDK need no server.
 */
import { Readable } from 'node:stream';
import {
  CreateBucketCommand,
  PutObjectLockConfigurationCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { needs } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Moto, needMoto } from '../../test/moto.js';
import { targetContract } from '../testing/target-contract.js';
import { openTarget } from './open-target.js';
import { parseBucket } from './s3.js';

describe('a bucket', needs(needMoto()), () => {
  let moto: Moto;
  beforeAll(async () => {
    moto = await Moto.start('backups');
  });
  afterAll(() => {
    moto.stop();
  });

  let count = 0;
  const open = (bucket = 'backups') =>
    openTarget(`s3://${bucket}/new/${++count}?endpoint=${moto.endpoint}`, 'cluster');
  targetContract(open, { it, expect });

  it('with Object Lock takes small and large files, and hides those that are removed', async () => {
    const client = new S3Client({ endpoint: moto.endpoint, forcePathStyle: true });
    const Bucket = 'locked';
    await client.send(new CreateBucketCommand({ Bucket, ObjectLockEnabledForBucket: true }));
    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: 1 } } as const;
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const;
    await client.send(new PutObjectLockConfigurationCommand({ Bucket, ObjectLockConfiguration }));
    client.destroy();
    const target = await open(Bucket);
    const { signal } = new AbortController();
    await target.write('small', Readable.from([Buffer.alloc(1)]), signal);
    await target.write('large', Readable.from([Buffer.alloc(9_000_000)]), signal);
    await target.remove('small');
    expect(await target.list()).toEqual([{ name: 'large', bytes: 9_000_000 }]);
    target.close();
  });

  it('that is not there is named with the reason', async () => {
    const target = await open('nothing');
    await expect(target.list()).rejects.toThrow(
      /^s3:\/\/nothing\/new\/\d+\/cluster\/: NoSuchBucket: /,
    );
    target.close();
  });
});

it('reads the address of a bucket', () => {
  expect(parseBucket('s3://b', '')).toEqual({ bucket: 'b', prefix: '', endpoint: undefined });
  expect(parseBucket('s3://b/a/c/?endpoint=http://127.0.0.1:1', 'd')).toEqual({
    bucket: 'b',
    prefix: 'a/c/d/',
    endpoint: 'http://127.0.0.1:1',
  });
  for (const address of ['s3://', 's3:///a', 's3://b?region=x', 's3://b?endpoint=here']) {
    expect(() => parseBucket(address, '')).toThrow('is not a bucket address');
  }
});

it('says what to install when the client is missing', async () => {
  const load = () => Promise.reject(new Error('Cannot find package'));
  await expect(openTarget('s3://b', '', load)).rejects.toThrow('npm install @aws-sdk/client-s3@3');
  await expect(openTarget('ftp://b')).rejects.toThrow('neither a folder nor s3://bucket/prefix');
});
