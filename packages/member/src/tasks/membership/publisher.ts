/**
 * Publishes this member's name and client URLs to the cluster through the Raft log at each start, and retries until
 * that succeeds.
 */
import { PeriodicTask, type Clock, type LogFields, type Logger } from '@kv/base';
import { RequestField } from '../../requests/entry-codec.js';
import { withIdentity } from '../../requests/identity-codec.js';
import { encodeMemberAttributesSet } from '../../requests/state-codec.js';
import { rpcErrorOf } from '../../pipeline/status.js';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import type { Proposer } from '../../replication/proposer.js';

const RETRY_MS = 500;
const NO_LEADER_HINT =
  'there is no leader: more than half of the members must run and reach each other';

export interface PublisherParts {
  readonly proposer: Proposer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** Returns the identity that this member offers for its cluster, or undefined if the founding is over. */
  readonly offeredIdentity: () => string | undefined;
  /** The timeout of one attempt to publish, which the log lines report. */
  readonly requestTimeoutMs: number;
}

export class Publisher {
  readonly #parts: PublisherParts;
  readonly #published: () => void;
  readonly #retry: PeriodicTask;

  /** `published` is called once, when this member has applied the entry that holds its name and client URLs. */
  constructor(parts: PublisherParts, published: () => void) {
    this.#parts = parts;
    this.#retry = new PeriodicTask(parts.clock);
    this.#published = published;
  }

  start(): void {
    const { proposer, memberId, name, clientUrls, logger } = this.#parts;
    const fields = this.#fields();
    const attributes = encodeMemberAttributesSet(memberId, name, clientUrls);
    const identity = this.#parts.offeredIdentity();
    const request = identity === undefined ? attributes : withIdentity(attributes, identity);
    proposer.propose(proposer.draft(RequestField.memberAttributesSet, request), {
      applied: () => {
        logger.log('info', 'published local member to cluster through raft', fields);
        this.#published();
      },
      failed: (failure) => {
        if (this.#retry.isClosed || failure === 'stopped') return;
        logger.log('warn', 'failed to publish local member to cluster through raft', {
          ...fields,
          error: rpcErrorOf(failure).message,
          // The proposal never reached a leader, so the cluster probably has none.
          ...(failure === 'notHandedOver' ? { hint: NO_LEADER_HINT } : {}),
        });
        this.#retry.after(RETRY_MS, () => {
          this.start();
        });
      },
    });
  }

  #fields(): LogFields {
    const { memberId, clusterId, name, clientUrls, requestTimeoutMs } = this.#parts;
    return {
      'local-member-id': memberId,
      'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
      'cluster-id': clusterId,
      'publish-timeout': `${requestTimeoutMs / 1000}s`,
    };
  }

  close(): void {
    this.#retry.close();
  }
}
