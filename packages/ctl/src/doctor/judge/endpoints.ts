/** Checks that the endpoints and credentials of the command line lead to one cluster. */
import {
  clusterIdOf,
  endpointsOf,
  isBalanced,
  isGrpcProxy,
  stateOf,
  type Cluster,
} from './cluster.js';
import type { EndpointFacts, Failure } from './facts.js';
import type { Notes } from './finding.js';
import { adviceInFolder, verdictAt } from './folder-advice.js';
import { afterSaving, checkForks, CHOOSE_A_SIDE, hasRivalAt } from './forks.js';
import { withTls } from './urls.js';

const COPY_ADVICE =
  'This is a copy of another cluster. Give the credentials that it asks for, or run this command on its machine as the owner of its data directory, with --endpoints=unix://DATA_DIR/member/owner/socket and no credentials.';

export function checkEndpoints(cluster: Cluster, notes: Notes): void {
  const { endpoints } = cluster.facts;
  findUnreachable(cluster, notes);
  findWrongSchemes(endpoints, notes);
  findProxies(endpoints, notes);
  findRefusals(endpoints, notes);
  findOtherClusters(cluster, notes);
  checkForks(cluster, notes);
}

function failureOf({ failure, now }: EndpointFacts): Failure | undefined {
  return failure ?? now.status.failure;
}

function findUnreachable(cluster: Cluster, notes: Notes): void {
  // The check of the members reports these, and knows more about them.
  const ofAbsent = cluster.absent.flatMap((member) => endpointsOf(cluster, member));
  for (const endpoint of cluster.facts.endpoints) {
    const failure = failureOf(endpoint);
    if (failure === undefined || !endpoint.isGiven || ofAbsent.includes(endpoint)) continue;
    if (endpoint.waiting !== undefined) continue;
    if (stateOf(endpoint.now) !== undefined) {
      notes.gap(`${endpoint.url} did not report its status: ${failure.reason}`);
    } else if (failure.kind === 'serverCertificate') {
      notes.gap(`${endpoint.url} was not contacted: ${failure.reason}`);
    } else if (!['wrongScheme', 'clientCertificate', 'credentials'].includes(failure.kind)) {
      const verdict = verdictAt(cluster, endpoint.address);
      notes.find({
        id: 'endpoint-unreachable',
        summary: `No member responds at ${endpoint.url}.`,
        evidence: [failure.reason, ...(verdict?.evidence ?? [])],
        advice: verdict?.advice ?? unreachableAdvice(cluster),
      });
    }
  }
}

function unreachableAdvice({ facts, members }: Cluster): string {
  const askStatus = adviceInFolder(facts, { code: 'ask-status' });
  if (askStatus === undefined)
    return 'Start the member, or correct --endpoints: it takes client ports, usually 2379, and not peer ports. etcd does not respond until it has had a leader.';
  // The check of the members reports those that the cluster lists, so this one is known only to the folder.
  return members?.every(({ name }) => name !== '') === true
    ? `The cluster does not list this member, so do not start it on its old data. ${askStatus}`
    : askStatus;
}

function findProxies(endpoints: readonly EndpointFacts[], notes: Notes): void {
  for (const endpoint of endpoints) {
    if (isGrpcProxy(endpoint)) {
      notes.find({
        id: 'endpoint-proxy',
        summary: `${endpoint.url} is a gRPC proxy, through which the members cannot be examined.`,
        evidence: ['it lists itself instead of the members'],
        advice:
          "Give --endpoints the client URL of a member. The proxy's own --endpoints has them.",
      });
    } else if (isBalanced(endpoint)) {
      notes.find({
        id: 'endpoint-balanced',
        summary: `${endpoint.url} is a load balancer, so the members are examined at their own client URLs.`,
        evidence: ['several members have responded there'],
        advice: 'If this machine cannot reach those URLs, run this command on one that can.',
      });
    }
  }
}

function findWrongSchemes(endpoints: readonly EndpointFacts[], notes: Notes): void {
  const isWrong = ({ failure }: EndpointFacts): boolean => failure?.kind === 'wrongScheme';
  const given = endpoints.filter(({ isGiven }) => isGiven);
  const wrong = given.filter(isWrong);
  if (wrong.length === 0) return;
  const corrected = given.map((each) =>
    isWrong(each) ? withTls(each.url, !each.isTls) : each.url,
  );
  notes.find({
    id: 'endpoint-wrong-scheme',
    summary: 'The endpoints and the members disagree about TLS.',
    evidence: wrong.map(({ url, failure }) => `${url}: ${failure?.reason ?? ''}`),
    advice: wrong.some(({ isTls }) => isTls)
      ? 'If the member should use TLS, correct its --listen-client-urls. Otherwise use these endpoints, over which passwords and data travel unencrypted.'
      : 'Use these endpoints. Add --cacert if this machine does not trust the CA of the members.',
    steps: [{ endpoints: corrected, args: ['doctor'] }],
  });
}

function findRefusals(endpoints: readonly EndpointFacts[], notes: Notes): void {
  const advices = {
    clientCertificate:
      'Give --cert and --key of a client certificate that a CA in --trusted-ca-file has signed.',
    credentials: 'Give --user with the right password, or a valid --auth-jwt-token.',
  };
  for (const [kind, advice] of Object.entries(advices)) {
    const refusing = endpoints.filter((endpoint) => failureOf(endpoint)?.kind === kind);
    if (refusing.length === 0) continue;
    notes.find({
      id: 'credentials-refused',
      summary: 'The cluster refused access, so some checks could not run.',
      evidence: refusing.map((each) => `${each.url}: ${failureOf(each)?.reason ?? ''}`),
      advice: refusing.some(({ now }) => now.metrics.value?.isOpenCopy !== undefined)
        ? COPY_ADVICE
        : advice,
    });
  }
}

/** The larger cluster is examined, but that need not be the right one: after a restore, the old members may be more than the new ones. */
function findOtherClusters(cluster: Cluster, notes: Notes): void {
  const known = cluster.facts.endpoints.filter((endpoint) => clusterIdOf(endpoint) !== undefined);
  if (new Set(known.map(clusterIdOf)).size < 2) return;
  const isFork = cluster.members?.some((member) => hasRivalAt(cluster, member)) === true;
  notes.find({
    id: 'different-clusters',
    summary: isFork
      ? 'The cluster has forked: another cluster responds at the address of a member. Only one of the two was examined.'
      : 'The endpoints belong to different clusters. Only one of them was examined.',
    evidence: known.map((each) => `${each.url} is in cluster ${clusterIdOf(each) ?? ''}`),
    advice: afterSaving(
      known,
      `Clients that use these endpoints write to different stores. Check --endpoints, and the --data-dir of each member. If those are right, one cluster was restored or founded again while members of the other were left. The one with more members need not be the right one. ${CHOOSE_A_SIDE}`,
    ),
  });
}
