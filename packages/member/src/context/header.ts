/**
 * Encodes `etcdserverpb.ResponseHeader`: the cluster ID, member ID, revision and Raft term. The two IDs never change,
 * so they are encoded only once.
 */
import { allocate, finished, int64FromCounter } from '@kv/base';
import type { ResponseHeader } from '@kv/proto';
import {
  lengthFieldSize,
  varint64Size,
  varintSize,
  writeLengthPrefix,
  writeVarint,
  writeVarint64,
} from '@kv/wire';
import type { AppliedIndex } from '../replication/applied-index.js';
import type { ClusterId, MemberId } from '../ports/ids.js';

/** The protobuf field number of the header, which is the same in every response that has one. */
const HEADER_FIELD = 1;
const TAG_CLUSTER_ID = 0x08;
const TAG_MEMBER_ID = 0x10;
const TAG_REVISION = 0x18;
const TAG_TERM = 0x20;

export class ResponseHeaders {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly #identity: Buffer;
  readonly #applied: Pick<AppliedIndex, 'term'>;

  constructor(clusterId: ClusterId, memberId: MemberId, applied: Pick<AppliedIndex, 'term'>) {
    this.clusterId = clusterId;
    this.memberId = memberId;
    this.#applied = applied;
    this.#identity = identityBytes(clusterId, memberId);
  }

  /**
   * Returns the header as an object, for the generated encoders. Pass 0 as `revision` for a method whose header has no
   * revision.
   */
  message(revision: number): ResponseHeader {
    return {
      clusterId: this.clusterId,
      memberId: this.memberId,
      revision: int64FromCounter(revision),
      raftTerm: int64FromCounter(this.#applied.term),
    };
  }

  /** Returns the encoded size of the header, including its tag and length prefix. */
  fieldSize(revision: number): number {
    return lengthFieldSize(HEADER_FIELD, this.#bodySize(revision));
  }

  /**
   * Writes the header with its tag and length prefix, and returns the offset after it. Call it in the same event-loop
   * iteration as `fieldSize`, because the size depends on the current term.
   */
  writeField(into: Buffer, at: number, revision: number): number {
    let end = writeLengthPrefix(into, at, HEADER_FIELD, this.#bodySize(revision));
    into.set(this.#identity, end);
    end += this.#identity.length;
    if (revision !== 0) {
      into[end++] = TAG_REVISION;
      end = writeVarint(into, end, revision);
    }
    const { term } = this.#applied;
    if (term !== 0) {
      into[end++] = TAG_TERM;
      end = writeVarint(into, end, term);
    }
    return end;
  }

  #bodySize(revision: number): number {
    const { term } = this.#applied;
    return (
      this.#identity.length +
      (revision === 0 ? 0 : 1 + varintSize(revision)) +
      (term === 0 ? 0 : 1 + varintSize(term))
    );
  }
}

/**
 * Returns the encoded size, with tag and length prefix, of a header that holds only a revision. The responses inside a
 * transaction have such headers. For revision 0 the header is empty.
 */
export function bareHeaderSize(revision: number): number {
  return lengthFieldSize(HEADER_FIELD, revision === 0 ? 0 : 1 + varintSize(revision));
}

export function writeBareHeader(into: Buffer, at: number, revision: number): number {
  if (revision === 0) return writeLengthPrefix(into, at, HEADER_FIELD, 0);
  const end = writeLengthPrefix(into, at, HEADER_FIELD, 1 + varintSize(revision));
  into[end] = TAG_REVISION;
  return writeVarint(into, end + 1, revision);
}

function identityBytes(clusterId: bigint, memberId: bigint): Buffer {
  const bytes = allocate(2 + varint64Size(clusterId) + varint64Size(memberId));
  bytes[0] = TAG_CLUSTER_ID;
  let at = writeVarint64(bytes, 1, clusterId);
  bytes[at++] = TAG_MEMBER_ID;
  at = writeVarint64(bytes, at, memberId);
  return finished(bytes, at);
}
