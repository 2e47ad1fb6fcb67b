/** Reports the members whose flags would let them found their cluster a second time. */
import { everyMetrics, type Cluster } from './cluster.js';
import type { Notes } from './finding.js';

export function checkFounding(cluster: Cluster, notes: Notes): void {
  // A cluster of one has no other member from which its data could come back.
  if ((cluster.members?.length ?? 0) < 2) return;
  const members = everyMetrics(cluster, notes).filter(({ metrics }) => metrics.mayFoundAgain);
  if (members.length === 0) return;
  notes.find({
    id: 'may-found-again',
    summary:
      'A member would found an empty cluster and serve it, if it lost its data while the others were down.',
    evidence: members.map(({ label, metrics }) =>
      metrics.recipeFlags?.['strict-founding'] === false
        ? `${label} has --strict-founding=false`
        : `${label} lists only itself in --initial-cluster`,
    ),
    advice:
      'Remove --strict-founding=false. If a member lists only itself, list all members in its --initial-cluster, or give it --join in place of that flag. The change protects the member from its next start on, and this finding ends then.',
  });
}
