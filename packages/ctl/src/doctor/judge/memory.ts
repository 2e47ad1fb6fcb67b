/** Checks how near each member is to its memory limits. */
import { everyMetrics, restartsOf, type Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { capitalized, usageText } from './text.js';

/** A member refuses new data at 80 %. */
const MEMORY_FRACTION_MAX = 0.7;
const CLIENT_MEMORY_FRACTION_MAX = 0.8;
const MIB: number = 1024 * 1024;

export function checkMemory(cluster: Cluster, notes: Notes): void {
  for (const member of everyMetrics(cluster, notes)) {
    const { label, metrics } = member;
    const { memory, clientMemory, isEtcd, isHeapLimit = false } = metrics;
    if (memory === undefined) {
      notes.gap(`${isEtcd ? 'etcd' : label} does not report a memory limit`);
    } else if (memory.usedBytes >= MEMORY_FRACTION_MAX * memory.limitBytes) {
      const heap = `NODE_OPTIONS=--max-old-space-size=${Math.ceil((2 * memory.limitBytes) / MIB)}`;
      notes.find({
        id: 'memory-nearly-full',
        summary: `${capitalized(label)} is near its memory limit. At 80 %, the cluster refuses new data.`,
        evidence: [`it uses ${usageText(memory.usedBytes, memory.limitBytes)}`],
        advice: `${isHeapLimit ? 'Raise its heap limit if the machine has the memory for that, and keep what else NODE_OPTIONS holds' : 'Give it more memory'}. Or delete keys and leases, and compact the history.`,
        restarts: isHeapLimit ? restartsOf(cluster, [member], [heap]) : [],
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
