/**
 * The handlers of `etcdserverpb.KV`. Each validates its request, then proposes it to the log or reads the store, and
 * responds.
 */
import { bufferOver } from '@kv/base';
import type { Scheduler } from '@kv/load';
import type { StreamCall, UnaryCall } from '@kv/rpc';
import { assertNever, invariant, unreachable } from '@kv/wire';
import { withoutKey, type TxnCommand, type TxnOp } from '../../requests/command.js';
import { RequestField } from '../../requests/entry-codec.js';
import { decodeRange } from '../../requests/kv-codec.js';
import { isReadOnly, isSerializable } from '../../state/txn.js';
import type { Quota } from '../../state/quota.js';
import type { CompactionDriver } from '../../tasks/compaction/driver.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import type { Proposer } from '../../replication/proposer.js';
import type { RequestMetrics } from '../../replication/request-metrics.js';
import { onBehalfOf } from '../../pipeline/abandoned-call.js';
import { CallReader, CallWaiter, type AnswerOutcome } from '../../pipeline/call-waiter.js';
import type { KeyAccess } from '../../pipeline/access/key-access.js';
import type { ProposalRenewal } from '../../pipeline/access/renewed-proposal.js';
import type { CostlyWrites } from '../../pipeline/fairness/costly-writes.js';
import type { ProposeWrite, WriteRates } from '../../pipeline/fairness/write-rates.js';
import type { ResponseHeaders } from '../../context/header.js';
import type { KeyedWrites } from '../../pipeline/keyed-writes.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import { countTraffic } from './count-traffic.js';
import { encodePutResponse } from './kv-encode.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import { ReadHandlers } from './read-handlers.js';
import { SharedReadLimits, type LongReadPorts } from './shared-read-limits.js';
import { streamRange, type RangeStreamPorts } from './range-stream.js';
import { quotaError, rpcErrorOf } from '../../pipeline/status.js';
import { CompactionResponse } from '@kv/proto';
import {
  checkDeleteRange,
  checkPut,
  checkRange,
  checkRangeStream,
  checkTxn,
} from '../../requests/validate.js';

export interface KvServiceParts extends LongReadPorts {
  readonly proposer: Proposer;
  readonly writes: KeyedWrites;
  readonly readIndex: Pick<ReadIndexRounds, 'join'>;
  readonly scheduler: Scheduler;
  readonly costlyWrites: CostlyWrites;
  readonly rates: WriteRates;
  readonly headers: ResponseHeaders;
  readonly access: KeyAccess;
  readonly renewal: ProposalRenewal;
  readonly quota: Quota;
  readonly metrics: RequestMetrics;
  readonly traffic: Traffic;
  readonly compaction: CompactionDriver;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly isLearner: () => boolean;
  /** Raises the NOSPACE alarm. It is called when the quota refuses a request. */
  readonly raiseNoSpace: () => void;
}

export class KvService {
  readonly #parts: KvServiceParts;
  readonly #reader: ReadHandlers;
  readonly #streamPorts: RangeStreamPorts;

  constructor(parts: KvServiceParts) {
    this.#parts = parts;
    const { headers, access, metrics, traffic } = parts;
    const limits = new SharedReadLimits(parts);
    this.#reader = new ReadHandlers(limits, headers, metrics, access, traffic);
    this.#streamPorts = { limits, headers, access, traffic, chunkBytes: parts.maxRequestBytes };
  }

  readonly range = (call: UnaryCall): void => {
    const bytes = bufferOver(call.request);
    const command = readRequest(call, () => decodeRange(bytes, 0, bytes.length));
    if (command === undefined) return;
    const problem = checkRange(command);
    const nowMs = this.#parts.scheduler.startedMs;
    if (problem !== undefined) call.fail(rpcErrorOf(problem));
    else if (command.serializable) this.#reader.range(call, command, nowMs, nowMs);
    else if (this.#parts.isLearner()) call.fail(rpcErrorOf('notSupportedForLearner'));
    else {
      this.#parts.readIndex.join(
        new CallReader(this.#parts.scheduler, call, command, nowMs, this.#reader.range),
      );
    }
  };

  readonly rangeStream = (call: StreamCall): void => {
    call.onMessage((message) => {
      const bytes = bufferOver(message);
      const command = readRequest(call, () => decodeRange(bytes, 0, bytes.length));
      if (command === undefined) return;
      const problem = checkRangeStream(command);
      if (problem !== undefined) {
        call.fail(rpcErrorOf(problem));
        return;
      }
      if (command.serializable) {
        streamRange(call, command, this.#streamPorts);
        return;
      }
      const start = (): undefined => {
        streamRange(call, command, this.#streamPorts);
      };
      this.#parts.readIndex.join(new CallReader(this.#parts.scheduler, call, command, 0, start));
    });
  };

  readonly put = (call: UnaryCall): void => {
    const draft = this.#parts.writes.draft(call, RequestField.put);
    if (draft === undefined) return;
    const command = withoutKey(draft.command);
    invariant(command.type === 'put', 'a put is decoded as a put');
    if (!this.#parts.quota.fits(command)) {
      this.#refuseForSpace(call);
      return;
    }
    const problem = checkPut(command);
    if (problem !== undefined) call.fail(rpcErrorOf(problem));
    else if (this.#parts.rates.isOn) this.#parts.rates.admit(call, draft, command, this.#propose);
    else this.#propose(call, draft, command);
  };

  readonly deleteRange = (call: UnaryCall): void => {
    const draft = this.#parts.writes.draft(call, RequestField.deleteRange);
    if (draft === undefined) return;
    const command = withoutKey(draft.command);
    invariant(command.type === 'deleteRange', 'a deletion is decoded as a deletion');
    const problem = checkDeleteRange(command);
    if (problem !== undefined) call.fail(rpcErrorOf(problem));
    else this.#parts.costlyWrites.propose(call, draft, command, this.#waiter(call, command));
  };

  readonly txn = (call: UnaryCall): void => {
    const draft = this.#parts.writes.draft(call, RequestField.txn);
    if (draft === undefined) return;
    const command = withoutKey(draft.command);
    invariant(command.type === 'txn', 'a transaction is decoded as a transaction');
    if (!this.#parts.quota.fits(command)) {
      this.#refuseForSpace(call);
      return;
    }
    const problem = checkTxn(command, this.#parts.maxTxnOps);
    if (problem !== undefined) call.fail(rpcErrorOf(problem));
    else if (isReadOnly(command)) this.#readTxn(call, command);
    else if (this.#parts.rates.isOn) this.#parts.rates.admit(call, draft, command, this.#propose);
    else this.#propose(call, draft, command);
  };

  readonly #propose: ProposeWrite = (call, draft, command) => {
    const waiter = this.#waiter(call, command);
    if (command.type === 'put') this.#parts.proposer.propose(draft, waiter);
    else this.#parts.costlyWrites.propose(call, draft, command, waiter);
  };

  #readTxn(call: UnaryCall, command: TxnCommand): void {
    const nowMs = this.#parts.metrics.now();
    if (isSerializable(command)) {
      this.#reader.txn(call, command, nowMs);
      return;
    }
    this.#parts.readIndex.join(
      new CallReader(this.#parts.scheduler, call, command, nowMs, this.#reader.txn),
    );
  }

  readonly compact = (call: UnaryCall): void => {
    const draft = this.#parts.writes.draft(call, RequestField.compact);
    if (draft === undefined) return;
    const command = withoutKey(draft.command);
    invariant(command.type === 'compact', 'a compaction is decoded as a compaction');
    const waiter = this.#waiter(call);
    if (!command.physical) {
      this.#parts.proposer.propose(draft, waiter);
      return;
    }
    // A physical compaction responds only when the records have been deleted. Even a request that fails as "already
    // compacted" waits for the compactions that were scheduled before it.
    this.#parts.proposer.propose(draft, {
      ...onBehalfOf(call),
      applied: (outcome, entry) => {
        this.#parts.compaction.whenRemoved(() => {
          waiter.applied(outcome, entry);
        });
      },
      failed: (failure) => {
        waiter.failed(failure);
      },
    });
  };

  #waiter(call: UnaryCall, op?: TxnOp): CallWaiter {
    const { renewal, traffic } = this.#parts;
    // The operation is kept only while `kvctl top` is running, which then counts it with its outcome.
    return new CallWaiter(call, this.#respond, renewal, traffic.isOn ? op : undefined);
  }

  #refuseForSpace(call: UnaryCall): void {
    this.#parts.raiseNoSpace();
    call.fail(quotaError(this.#parts.quota));
  }

  readonly #respond: AnswerOutcome = (call, outcome, op) => {
    const { headers, traffic } = this.#parts;
    switch (outcome.type) {
      case 'put':
        if (outcome.read === undefined) {
          if (op !== undefined) countTraffic(traffic, call, op, outcome);
          call.reply(encodePutResponse(headers, outcome));
        } else this.#reader.respondToWrite(call, outcome, op);
        return;
      case 'deleteRange':
      case 'txn':
        this.#reader.respondToWrite(call, outcome, op);
        return;
      case 'compact':
        call.reply(
          CompactionResponse.encode({ header: headers.message(outcome.revision) }).finish(),
        );
        return;
      case 'leaseGrant':
      case 'leaseRevoke':
      case 'alarm':
      case 'auth':
      case 'authenticate':
      case 'featureEntry':
      case 'featureOff':
      case 'done':
        return unreachable('a request of the KV service has an outcome of it', {
          type: outcome.type,
        });
      default:
        assertNever(outcome, 'an outcome has a known type');
    }
  };
}
