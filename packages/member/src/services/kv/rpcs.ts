/** Declares the methods of `etcdserverpb.KV`. */
import { kvService } from '@kv/proto';
import { bufferOver } from '@kv/base';
import { decodeTxn } from '../../requests/kv-codec.js';
import { isReadOnly } from '../../state/txn.js';
import type { AuthParts } from '../../pipeline/access/assemble.js';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import type { IdempotencyParts } from '../../tasks/idempotency/assemble.js';
import type { FairnessParts } from '../../pipeline/fairness/assemble.js';
import { CostlyWrites } from '../../pipeline/fairness/costly-writes.js';
import { WriteRates } from '../../pipeline/fairness/write-rates.js';
import type { CompactionTasks } from '../../tasks/compaction/assemble.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import {
  hasDeleted,
  keysOfDeleteRange,
  keysOfPut,
  keysOfRange,
  keysOfTxn,
  txnHasWritten,
  txnMayWrite,
} from './audit-subjects.js';
import { KvService } from './kv-service.js';

interface Dependencies extends MemberContext {
  readonly auth: AuthParts;
  readonly idempotency: IdempotencyParts;
  readonly fairness: FairnessParts;
  readonly compaction: CompactionTasks;
  readonly traffic: Traffic;
}

function create(parts: Dependencies): KvService {
  const { config, ports, headers, state, auth } = parts;
  const { store } = parts.storage;
  const { proposer } = parts.replica;
  const { scheduler, proposals } = parts.fairness;
  return new KvService({
    store,
    proposer,
    readIndex: parts.follower,
    scheduler,
    costlyWrites: new CostlyWrites({ store, proposer, scheduler, window: proposals }),
    rates: new WriteRates(parts, scheduler, (call, write) => auth.keyAccess.command(call, write)),
    headers,
    access: auth.keyAccess,
    renewal: auth.renewal,
    writes: parts.idempotency.writes,
    budget: ports.budget,
    collectYoungGarbage: ports.collectYoungGarbage,
    logger: ports.logger,
    clock: ports.clock,
    quota: parts.quota,
    traffic: parts.traffic,
    metrics: parts.requestMetrics,
    compaction: parts.compaction.driver,
    maxTxnOps: config.maxTxnOps,
    maxRequestBytes: config.maxRequestBytes,
    isLearner: () => state.membership.hasLearners && state.membership.isLearner(headers.memberId),
    isOutOfSpace: () => state.alarms.inForce('nospace') || parts.quota.needsCompaction,
    onError: parts.fail,
    raiseNoSpace: () => {
      parts.spaceAlarm.raise();
    },
  });
}

export const KV_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: kvService,
  create,
  rpcs: {
    range: {
      handler: (kv) => kv.range,
      access: 'valid',
      // A learner serves only serializable reads. The handler rejects the others.
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: keysOfRange },
      routes: ['/v3/kv/range'],
      examinesMember: true,
      survivesWithdrawal: true,
    },
    rangeStream: {
      handler: (kv) => kv.rangeStream,
      access: 'valid',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: keysOfRange },
      routes: [],
      examinesMember: true,
      survivesWithdrawal: true,
    },
    put: {
      handler: (kv) => kv.put,
      access: 'valid',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: 'all', subjects: keysOfPut },
      routes: ['/v3/kv/put'],
    },
    deleteRange: {
      handler: (kv) => kv.deleteRange,
      access: 'valid',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: 'all', subjects: keysOfDeleteRange, hasWritten: hasDeleted },
      routes: ['/v3/kv/deleterange'],
    },
    txn: {
      handler: (kv) => kv.txn,
      access: 'valid',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: txnMayWrite, subjects: keysOfTxn, hasWritten: txnHasWritten },
      routes: ['/v3/kv/txn'],
      examinesMember: (request) => isReadOnly(decodeTxn(bufferOver(request), 0, request.length)),
      survivesWithdrawal: true,
    },
    compact: {
      handler: (kv) => kv.compact,
      access: 'root',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: 'all', subjects: 'none' },
      routes: ['/v3/kv/compaction'],
    },
  },
});
