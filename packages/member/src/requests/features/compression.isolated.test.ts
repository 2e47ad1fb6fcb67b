/** Goal: a member whose Node has no zstd never agrees to compression. Method: clusters in memory, on a Node that seems to lack it. */
import type { Logger } from '@kv/base';
import { encodeFeatureSet, featureSetFormat } from '@kv/mvcc';
import type * as mvcc from '@kv/mvcc';
import { afterEach, expect, it, vi } from 'vitest';
import { MemoryCluster } from '../../testing/index.js';
import { featuresToAnnounce, releaseWith, type FeatureSource } from '../features.js';

vi.mock('@kv/mvcc', async (importOriginal) => ({
  ...(await importOriginal<typeof mvcc>()),
  HAS_ZSTD: false,
}));

let cluster: MemoryCluster | undefined;
afterEach(() => cluster?.stop());

it('does not turn compression on as the leader, and says why', async () => {
  const lines: string[] = [];
  const logger: Logger = {
    enabled: () => true,
    log: (_level, message, fields) => void lines.push(`${message} ${String(fields?.['hint'])}`),
  };
  cluster = await MemoryCluster.open(1, { compression: true }, 1, logger);
  await cluster.clock.advance(10_000);
  expect(lines.join('\n')).toMatch(/cannot use a feature.*Node 22\.15/);
  expect(lines.join('\n')).not.toContain('raised the data format');
});

it('announces compression only if its store already uses it', () => {
  const announced = (enabled: readonly string[]): readonly string[] => {
    const row = encodeFeatureSet({ enabled, disabled: [], purgeIndex: 0 });
    const store = { format: featureSetFormat, bucket: () => ({ get: () => row }) };
    return featuresToAnnounce(store as unknown as FeatureSource, featureSetFormat);
  };
  expect(announced([])).toContain('idempotency-keys');
  expect(announced([])).not.toContain('compression');
  expect(announced(['compression'])).toContain('compression');
});

it('names the version of Node in the advice for a member that lacks compression', () => {
  expect(releaseWith(['compression'])).toContain('on Node 22.15');
  expect(releaseWith(['idempotency-keys'])).not.toContain('Node');
});
