// Packs the Helm chart. `helm package` writes the same files, but with the current time, and the packing machine need not have helm.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../toolchain.mjs';
import { archiveFolder } from './run.mjs';

/**
 * Writes the chart's archive into the folder `out`, and returns its path.
 * @param {string} out
 * @param {string} version
 * @param {number} seconds The time of all files.
 * @returns {string}
 */
export function packChart(out, version, seconds) {
  const work = mkdtempSync(join(tmpdir(), 'kv-chart-'));
  try {
    const target = join(out, `kv-chart-${version}.tgz`);
    cpSync(join(root, 'deploy', 'chart'), join(work, 'etcd'), { recursive: true });
    cpSync(join(root, 'LICENSE'), join(work, 'etcd', 'LICENSE'));
    archiveFolder(work, target, seconds, ['etcd']);
    return target;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
