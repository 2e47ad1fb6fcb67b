/** Reports the old disks with writes that the cluster lacks. Only `kvutl cluster status` can read them, so this repeats its findings. */
import type { Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { capitalized } from './text.js';

export function findLostWrites({ facts }: Cluster, notes: Notes): void {
  for (const { code, text, remedy } of facts.folder?.status?.problems ?? []) {
    if (code !== 'lost-writes') continue;
    notes.find({
      id: 'lost-writes',
      summary: `${capitalized(text)}.`,
      evidence: ['`kvutl cluster status` reports it'],
      advice: remedy,
    });
  }
}
