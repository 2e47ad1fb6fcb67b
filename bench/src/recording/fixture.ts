/** The file with the recorded objects: a RangeResponse with their versions in the order of their revisions, compressed with zstd. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ROOT } from '@kv/harness';
import { RangeResponse, kvService } from '@kv/proto';

export const FIXTURE_FILE: string = join(ROOT, 'bench', 'testdata', 'kubernetes-objects.zst');

/** Of each recorded application. A string that all replicas have belongs to the application, and not to one pod. */
export const REPLICAS = 3;

/** One version of an object, as kube-apiserver stored it. */
export interface Recorded {
  readonly key: string;
  readonly value: Buffer;
}

const codec = kvService.range.response;

export function writeFixture(file: string, versions: readonly Recorded[]): void {
  const kvs = versions.map(({ key, value }) => ({ key: Buffer.from(key), value }));
  const params = { [constants.ZSTD_c_compressionLevel]: 15, [constants.ZSTD_c_windowLog]: 25 };
  writeFileSync(file, zstdCompressSync(codec.encode(RangeResponse.create({ kvs })), { params }));
}

export function readFixture(file: string = FIXTURE_FILE): Recorded[] {
  const { kvs } = codec.decode(zstdDecompressSync(readFileSync(file)));
  return kvs.map(({ key, value }) => ({
    key: Buffer.from(key).toString(),
    value: Buffer.from(value),
  }));
}

/** Returns `NAMESPACE/NAME` of the application that an object belongs to. Both names consist of two words. */
export function applicationOf(key: string): string | undefined {
  return /\/([a-z]+-[a-z]+\/[a-z]+-[a-z]+)[^/]*$/.exec(key)?.[1];
}
