/**
 * Handles the requests that members send each other outside Raft, with the same responses and error texts as etcd. It
 * is a plain function from request to response, so the HTTP server, the tests and the simulator all use the same code.
 *
 * The routes are `GET /members`, `/members/hashkv` and `/downgrade/enabled`, and `POST /members/promote/<decimal id>`,
 * `/leases` and `/leases/internal`. The routes below `/kv/` are our own additions.
 */
import { bufferOver, errorOf, fieldsOf, hexOf, parseJson, utf8 } from '@kv/base';
import { encodeRepairMessage, STANDING_PATH } from '../autopilot/founding-and-repair/protocol.js';
import { identitiesDiffer, IDENTITY_HEADER, IDENTITY_MISMATCH } from '../ports/cluster-identity.js';
import type { MemberId } from '../ports/ids.js';
import { memberToJson, type MemberRecord } from '../ports/member-record.js';
import type { AccessProblem } from '../pipeline/access/access.js';
import {
  OFFER_TO_PROPOSE,
  PROMOTE_PATH,
  PROMOTION_DENIALS,
  PROMOTION_REFUSALS,
  STATUS_READY,
  type PromotionListener,
} from '../tasks/membership/promotion.js';
import type { PromotionFailure } from '../pipeline/membership-failures.js';
import { HEALTH_PATH } from '../tasks/health/report.js';
import { HOLD_PATH } from '../tasks/priority/operator-hold.js';
import { PURGE_PATH } from '../tasks/features/purge-report.js';
import {
  decodeIdentityReport,
  encodeIdentityReport,
  IDENTITY_PATH,
} from '../tasks/identity/identity-report.js';
import { DIVERGENCE_PATH } from '../tasks/integrity/divergence/divergence.js';
import { decodeReport, encodeReport, INTEGRITY_PATH } from '../tasks/integrity/report.js';
import { HASH_PATH, HASH_REFUSALS, hashToJson } from '../tasks/integrity/hashes/peer-hash.js';
import { STATUS_PATH } from '../services/cluster/status-report.js';
import { SPACE_PATH } from '../autopilot/space/space-report.js';
import { rpcErrorOf } from '../pipeline/status.js';
import { answerLeaseQuestion, isLeasePath } from './lease-answers.js';
import type { PeerApi } from './peer-api.js';
import { reply, refusal, type PeerQuestion, type PeerReply } from './peer-reply.js';
import { answerRepair, isRepairPath } from './repair-answers.js';

export const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';

const MEMBERS_PATH = '/members';
const DOWNGRADE_PATH = '/downgrade/enabled';
const ID_MAX: bigint = 2n ** 64n - 1n;

/**
 * Returns the response to a peer's request. The promise never rejects. `signal` aborts when the requesting member has
 * disconnected.
 */
export async function answerPeer(
  api: PeerApi,
  question: PeerQuestion,
  signal: AbortSignal,
): Promise<PeerReply> {
  const { method, path } = question;
  if (path === STANDING_PATH && method === 'GET') {
    const { clusterId, foundingNonces: nonces = [] } = api;
    return reply('application/json', encodeRepairMessage({ type: 'founded', clusterId, nonces }));
  }
  if (!api.isStarted() && path !== HASH_PATH && path !== MEMBERS_PATH) {
    return refusal(503, 'this member is not ready');
  }
  // This exchange is how two connected members find out that their identities differ, so it is not refused for that.
  if (path === IDENTITY_PATH && method === 'POST') return answerIdentity(api, question);
  if (identitiesDiffer(question.headers[IDENTITY_HEADER], api.clusterIdentity())) {
    return refusal(412, IDENTITY_MISMATCH);
  }
  if (isLeasePath(path)) {
    if (method !== 'POST') return refusal(405, 'Method Not Allowed');
    return await answerLeaseQuestion(api.leases, question, signal);
  }
  const report = method === 'GET' ? reportAt(api, path) : undefined;
  if (report !== undefined) return reply('application/json', utf8(JSON.stringify(report)));
  if (path === INTEGRITY_PATH && method === 'POST') return answerIntegrity(api, question);
  if (path === HOLD_PATH && method === 'POST') return answerHold(api, question);
  if (isRepairPath(path) && method === 'GET' && api.repair !== undefined) {
    return await answerRepair(api.repair, question);
  }
  const expected = path.startsWith(PROMOTE_PATH) ? 'POST' : 'GET';
  if (expected === 'GET' && ![HASH_PATH, MEMBERS_PATH, DOWNGRADE_PATH].includes(path)) {
    return refusal(404, '404 page not found');
  }
  if (method !== expected) {
    const refused = refusal(405, 'Method Not Allowed');
    return { ...refused, headers: { ...refused.headers, Allow: expected } };
  }
  const { status, headers, body } = await answerAboutCluster(api, question, signal);
  return { status, headers: { 'X-Etcd-Cluster-ID': hexOf(api.clusterId), ...headers }, body };
}

function reportAt(api: PeerApi, path: string): object | undefined {
  if (path === PURGE_PATH) return api.purgeReport();
  if (path === STATUS_PATH) return api.statusReport();
  if (path === DIVERGENCE_PATH) return api.divergenceReport();
  if (path === SPACE_PATH) return api.spaceReport();
  return path === HEALTH_PATH ? api.healthReport() : undefined;
}

async function answerAboutCluster(
  api: PeerApi,
  question: PeerQuestion,
  signal: AbortSignal,
): Promise<PeerReply> {
  switch (question.path) {
    case HASH_PATH:
      return await answerHash(api, question);
    case MEMBERS_PATH:
      return membersReply(api.members());
    case DOWNGRADE_PATH:
      return await answerDowngrade(api);
    default:
      return await promote(api, question, signal);
  }
}

function membersReply(members: readonly MemberRecord[]): PeerReply {
  return reply('application/json', utf8(`[${members.map(memberToJson).join(',')}]\n`));
}

async function answerDowngrade(api: PeerApi): Promise<PeerReply> {
  try {
    return reply('text/plain; charset=utf-8', utf8(String(await api.downgradeEnabled())));
  } catch (error) {
    return refusal(500, errorOf(error).message);
  }
}

function isOfAnotherCluster(api: PeerApi, headers: PeerQuestion['headers']): boolean {
  const asked = headers[CLUSTER_ID_HEADER] ?? '';
  return asked !== '' && asked !== hexOf(api.clusterId);
}

function answerIdentity(api: PeerApi, { headers, body }: PeerQuestion): PeerReply {
  if (isOfAnotherCluster(api, headers)) return refusal(412, 'cluster ID mismatch');
  const report = decodeIdentityReport(body);
  if (report === undefined) return refusal(400, 'error unmarshalling request');
  const own = api.identityReport(report);
  return reply('application/json', encodeIdentityReport(own));
}

function answerIntegrity(api: PeerApi, { headers, body }: PeerQuestion): PeerReply {
  if (isOfAnotherCluster(api, headers)) return refusal(412, 'cluster ID mismatch');
  const report = decodeReport(body);
  if (report === undefined) return refusal(400, 'error unmarshalling request');
  const own = api.integrityReport(report);
  if (own === undefined) return refusal(412, 'the sender is not a member of this cluster');
  return reply('application/json', encodeReport(own));
}

function answerHold(api: PeerApi, { headers }: PeerQuestion): PeerReply {
  if (isOfAnotherCluster(api, headers)) return refusal(412, 'cluster ID mismatch');
  api.holdLeadership();
  return reply('application/json', utf8('{}'));
}

async function answerHash(api: PeerApi, { headers, body }: PeerQuestion): Promise<PeerReply> {
  if (isOfAnotherCluster(api, headers)) return refusal(412, 'cluster ID mismatch');
  const revision = revisionIn(body);
  if (revision === undefined) return refusal(400, 'error unmarshalling request');
  try {
    const hash = await api.hasher.hashAt(revision);
    if (typeof hash === 'string') return refusal(400, HASH_REFUSALS[hash]);
    return reply('application/json', utf8(hashToJson(hash)));
  } catch (error) {
    return refusal(400, errorOf(error).message);
  }
}

/**
 * Reads the revision from the JSON body of a hash request. Returns 0 if the body has none, and undefined if the body is
 * invalid.
 */
function revisionIn(body: Uint8Array): number | undefined {
  const parsed = parseJson(new TextDecoder().decode(body));
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  const revision = fieldsOf(parsed)['revision'] ?? 0;
  return Number.isSafeInteger(revision) ? Number(revision) : undefined;
}

/** Handles a request to promote a learner, which another member has forwarded to the leader. */
async function promote(
  api: PeerApi,
  { path, headers, body }: PeerQuestion,
  signal: AbortSignal,
): Promise<PeerReply> {
  const text = path.slice(PROMOTE_PATH.length);
  const id = /^\d{1,20}$/.test(text) ? BigInt(text) : undefined;
  if (id === undefined || id > ID_MAX) return refusal(404, `member ${text} not found in cluster`);
  const token = headers['authorization'] === '' ? undefined : headers['authorization'];
  const problem = await api.promotionAccess(token);
  const isCheck = problem === 'userEmpty' && bufferOver(body).equals(utf8(OFFER_TO_PROPOSE));
  if (problem !== undefined && !isCheck) return denial(problem);
  if (signal.aborted) return promotionRefusal('timedOut');
  return await new Promise((resolve) => {
    const listener: PromotionListener = {
      promoted: (members) => {
        resolve(membersReply(members));
      },
      failed: (failure) => {
        resolve(promotionRefusal(failure));
      },
      denied: (why) => {
        resolve(denial(why));
      },
    };
    const onReady = (): void => {
      resolve(refusal(STATUS_READY, 'the learner is ready; nothing was changed'));
    };
    const cancel = api.promotion.promote(
      id as MemberId,
      listener,
      isCheck ? { onReady } : { token },
    );
    signal.addEventListener('abort', cancel, { once: true });
  });
}

function denial(problem: AccessProblem): PeerReply {
  return refusal(PROMOTION_DENIALS[problem], rpcErrorOf(problem).message);
}

function promotionRefusal(failure: PromotionFailure): PeerReply {
  switch (failure) {
    case 'memberNotFound':
    case 'notLearner':
    case 'learnerNotReady': {
      const { status, text } = PROMOTION_REFUSALS[failure];
      return refusal(status, text);
    }
    default:
      return {
        ...reply('application/json', utf8('{"message":"Internal Server Error"}')),
        status: 500,
      };
  }
}
