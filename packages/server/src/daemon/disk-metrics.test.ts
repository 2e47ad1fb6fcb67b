/** Goal: the metrics give the free space of both disks and the size of what repairs have set aside. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PrometheusMetrics } from '../http/prometheus.js';
import { diskMetrics } from './disk-metrics.js';

it('reports only the folders that exist', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'kv-disk-'));
  onTestFinished(() => {
    rmSync(dataDir, { recursive: true });
  });
  const metrics = new PrometheusMetrics();
  diskMetrics(metrics, { dataDir, walDir: join(dataDir, 'elsewhere') });
  const series = async (): Promise<unknown> =>
    (await metrics.expose()).match(/^kv_\w+_bytes\S* [1-9]/gm);
  expect(await series()).toBeNull();

  for (const folder of ['elsewhere', 'member/snap', 'member/set-aside/1', 'kept', 'member.etcd']) {
    mkdirSync(join(dataDir, folder), { recursive: true });
  }
  for (const file of ['member/set-aside/1/db', 'kept/1.db', 'member.etcd/db'])
    writeFileSync(join(dataDir, file), Buffer.alloc(100_000, 'data'));
  expect(await series()).toEqual([
    expect.stringContaining('kv_disk_free_bytes{disk="data"}'),
    expect.stringContaining('kv_disk_free_bytes{disk="wal"}'),
    expect.stringContaining('kv_disk_saved_bytes{folder="kept"}'),
    expect.stringContaining('kv_disk_saved_bytes{folder="member.etcd"}'),
    expect.stringContaining('kv_disk_set_aside_bytes'),
  ]);
});
