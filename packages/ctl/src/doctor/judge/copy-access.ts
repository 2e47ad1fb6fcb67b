/** Checks that a follower, or a cluster that was promoted from one, is as protected as its source. */
import type { Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { refusesClients } from './promotion.js';
import { capitalized } from './text.js';

export function checkCopyAccess({ responders }: Cluster, notes: Notes): void {
  const isProtected = responders.map((each) => checkPromoted(each, notes)).includes(true);
  for (const { endpoint, label } of responders) {
    const metrics = endpoint.now.metrics.value;
    if (metrics?.isOpenCopy === true) {
      notes.find({
        id: 'follower-open',
        summary: `${capitalized(label)} holds a copy of a protected cluster, and admits clients that its source would refuse.`,
        evidence: ['it runs with --follow-open-access'],
        advice:
          'Restart it without that flag. For clients of other users or machines, give it an https client URL, --cert-file, --key-file, --client-cert-auth and a --trusted-ca-file with the CA of those clients. TLS alone keeps nobody out.',
      });
    } else if (
      isProtected &&
      metrics !== undefined &&
      metrics.isOpenCopy === undefined &&
      endpoint.before.status.failure === undefined
    ) {
      notes.find({
        id: 'follower-open',
        summary: `${capitalized(label)} holds a copy of a protected cluster, and may admit clients that the other members refuse.`,
        evidence: [
          'it runs etcd, which does not restrict a copy, so only its own flags protect it',
        ],
        advice: 'Migrate it to this store, or remove it from the cluster.',
      });
    }
  }
}

/** Reports whom a member of a promoted cluster refuses, and returns whether it protects its data as a copy. */
function checkPromoted({ endpoint, label }: Cluster['responders'][number], notes: Notes): boolean {
  if (endpoint.before.metrics.value?.following !== undefined) return false;
  const { promotionChecks = [], isRestricted = false } = endpoint.followerReport?.value ?? {};
  const refusals = promotionChecks.filter(refusesClients);
  for (const { check, cause, remedy } of refusals) {
    notes.find({
      id: check === 'login' ? 'promoted-without-users' : 'promoted-restricted',
      summary: `${capitalized(label)} may refuse the clients of the cluster that it has replaced.`,
      evidence: [cause],
      advice: `${capitalized(remedy)}.`,
    });
  }
  return isRestricted || refusals.length > 0;
}
