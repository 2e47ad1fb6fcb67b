/** Checks that watchers keep up with the writes. */
import { everyMetrics, type Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { counted } from './text.js';

export function checkWatchers(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics, endpoint } of everyMetrics(cluster, notes)) {
    const before = endpoint.before.metrics.value?.slowWatchers;
    const { slowWatchers: now, watchers = now } = metrics;
    if (before === undefined || now === undefined) {
      notes.gap(`${label} does not report its slow watchers`);
    } else if (before > 0 && now > 0) {
      // A watcher that starts at an old revision is behind for a moment, so one sample proves nothing.
      notes.find({
        id: 'slow-watchers',
        summary: `Watchers on ${label} do not keep up with the writes.`,
        evidence: [
          `of ${counted(watchers ?? now, 'watcher')}, ${before} were behind at the first sample and ${now} at the second`,
        ],
        advice:
          'Find the client that reads its events too slowly, and fix or restart it. The next compaction cancels watchers that are still behind.',
      });
    }
  }
}
