/**
 * Generates request ids in etcd's format (etcd v3.7.1 pkg/idutil/id.go): the low 16 bits of the member id, followed by
 * a 48-bit sequence number that starts from the wall clock and is incremented for each request. The prefix separates
 * members. The clock separates restarts, as long as fewer than 256 ids were issued per millisecond of uptime.
 *
 * The sequence is a number and not a bigint, because one is created and looked up for every request.
 */
import { invariant } from '@kv/wire';
import type { MemberId, RequestSequence } from '../ports/ids.js';

const SEQUENCE_LIMIT = 2 ** 48;
const TWO_40 = 2 ** 40;

export class RequestIds {
  /** The low 16 bits of the member id, which form the top two bytes of every request id from this member. */
  readonly prefix: number;
  #next: number;

  /** `wallMs` is the time at which this process started, in milliseconds since the Unix epoch. */
  constructor(memberId: MemberId, wallMs: number) {
    this.prefix = Number(BigInt.asUintN(16, memberId));
    this.#next = (wallMs % TWO_40) * 256;
    invariant(Number.isSafeInteger(this.#next), 'a request id starts at a whole millisecond', {
      wallMs,
    });
  }

  next(): RequestSequence {
    this.#next = this.#next + 1 >= SEQUENCE_LIMIT ? 1 : this.#next + 1;
    return this.#next as RequestSequence;
  }

  /** Returns the full 64-bit request id for a sequence number. */
  full(sequence: RequestSequence): bigint {
    return (BigInt(this.prefix) << 48n) | BigInt(sequence);
  }

  /**
   * Returns the sequence number of a request id that has this member's prefix, otherwise undefined. `low` and `high`
   * are the id's 32-bit halves, as `WireReader` provides them.
   */
  own(low: number, high: number): RequestSequence | undefined {
    if (high >>> 16 !== this.prefix) return undefined;
    return ((high & 0xffff) * 0x1_0000_0000 + low) as RequestSequence;
  }

  /** Returns a new lease id, which is a request id with the sign bit cleared. It is never 0. */
  leaseId(): bigint {
    return BigInt.asUintN(63, this.full(this.next()));
  }
}
