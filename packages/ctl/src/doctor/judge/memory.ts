/** Checks how near each member is to its memory limits. */
import { everyMetrics, type Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { capitalized, usageText } from './text.js';

/** A member refuses new data at 80 %. */
const MEMORY_FRACTION_MAX = 0.7;
const CLIENT_MEMORY_FRACTION_MAX = 0.8;

export function checkMemory(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics } of everyMetrics(cluster, notes)) {
    const { memory, clientMemory, isEtcd } = metrics;
    if (memory === undefined) {
      notes.gap(`${isEtcd ? 'etcd' : label} does not report a memory limit`);
    } else if (memory.usedBytes >= MEMORY_FRACTION_MAX * memory.limitBytes) {
      notes.find({
        id: 'memory-nearly-full',
        summary: `${capitalized(label)} is near its memory limit. At 80 %, the cluster refuses new data.`,
        evidence: [`it uses ${usageText(memory.usedBytes, memory.limitBytes)}`],
        advice: 'Give it more memory, or delete keys and leases and compact the history.',
      });
    }
    if (clientMemory === undefined) continue;
    const { usedBytes, limitBytes } = clientMemory;
    if (usedBytes < CLIENT_MEMORY_FRACTION_MAX * limitBytes) continue;
    notes.find({
      id: 'client-memory-nearly-full',
      summary: `${capitalized(label)} has little memory left for new clients.`,
      evidence: [`connections, streams and watchers hold ${usageText(usedBytes, limitBytes)}`],
      advice:
        'Look for a client that leaks connections, streams or watches. If all clients are legitimate, give the member more memory.',
    });
  }
}
