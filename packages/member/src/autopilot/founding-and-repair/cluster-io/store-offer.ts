/** A copy of the leader's store for the member under repair, which fetches it in parts. There is at most one copy at a time. */
import { errorOf } from '@kv/base';
import type { StoreImage } from '@kv/mvcc';
import { isDiskFullError } from '@kv/mvcc/internal';
import { toIndex, type Term } from '@kv/raft';
import type { MemberContext } from '../../../context/context.js';
import { ticketOf, type Decision, type PartRequest } from '../protocol.js';

/** A copy that has not been asked for during this time is deleted. */
const IDLE_MS_MAX = 30_000;
/** The pause after a copy has failed. Each attempt copies the whole store, and a disk that was full will be so for a while. */
const RETRY_MS = 1000;
const RETRY_FULL_MS = 30_000;
/** A part has at least this size, unless it is the last. */
const PART_BYTES: number = 2 * 1024 * 1024;

interface Offer {
  readonly ticket: string;
  readonly term: Term;
  readonly cancelled: AbortController;
  usedMs: number;
  copy: Copy | undefined;
}

interface Copy {
  readonly image: StoreImage;
  readonly chunks: AsyncIterator<Uint8Array>;
  isConfirmed: boolean;
  /** The part that was last asked for, which is kept in case its response was lost. */
  part: { readonly offset: number; readonly bytes: Promise<Uint8Array> } | undefined;
  /** The offset of the next part, or undefined while the last one is being read. */
  nextOffset: number | undefined;
}

interface Agreement {
  /** Returns the reason for waiting, unless a majority has had the leader's data at or after this log index. */
  lacksAgreement(index: number): string | undefined;
}

export class StoreOffer {
  readonly #context: MemberContext;
  readonly #conditions: Agreement;
  #offer: Offer | undefined;
  #failure: { readonly reason: string; readonly untilMs: number } | undefined;
  /** The copying and deleting in progress. The promise never rejects. */
  #working: Promise<void> = Promise.resolve();

  constructor(context: MemberContext, conditions: Agreement) {
    this.#context = context;
    this.#conditions = conditions;
  }

  /** Begins a copy for this ticket if there is none, and says how far it is. */
  offerTo(ticket: string, term: Term): Decision {
    const nowMs = this.#context.ports.clock.monotonicMs();
    if (this.#failure !== undefined && nowMs < this.#failure.untilMs) {
      return { type: 'waiting', reason: this.#failure.reason };
    }
    // In another term, a snapshot may have replaced the store, and an agreement about the new one says nothing about the copy.
    const isUsable = this.#offer?.ticket === ticket && this.#offer.term === term;
    const offer = isUsable && this.#offer !== undefined ? this.#offer : this.#begin(ticket, term);
    offer.usedMs = nowMs;
    const { copy } = offer;
    if (copy === undefined) return { type: 'waiting', reason: 'the leader is copying its store' };
    const { consistentIndex, bytes } = copy.image;
    const reason = this.#conditions.lacksAgreement(consistentIndex.index);
    if (reason !== undefined) {
      // Members are compared only between compactions, and a streamed copy holds a compaction back. The next copy is then a file.
      const { store } = this.#context.storage;
      const isCompacting = store.finishedCompactRevision < store.compactRevision;
      if (isCompacting && copy.image.isStreamed === true) this.#drop();
      return { type: 'waiting', reason };
    }
    copy.isConfirmed = true;
    return { type: 'store', index: consistentIndex.index, term, bytes };
  }

  /** Resolves with undefined if the part is not available. The member must then ask for a new copy. */
  async part({ secret, index, offset }: PartRequest): Promise<Uint8Array | undefined> {
    const offer = this.#offer;
    const copy = offer?.ticket === ticketOf(secret) ? offer.copy : undefined;
    if (offer === undefined || copy?.isConfirmed !== true) return undefined;
    if (copy.image.consistentIndex.index !== index) return undefined;
    offer.usedMs = this.#context.ports.clock.monotonicMs();
    if (offset === copy.nextOffset) copy.part = { offset, bytes: readPart(copy, offset) };
    const bytes =
      offset === copy.part?.offset ? await copy.part.bytes.catch(() => undefined) : undefined;
    if (bytes === undefined && this.#offer === offer) this.#drop();
    return bytes;
  }

  /** `ticket` is that of the repair in progress. */
  tick(ticket: string | undefined, nowMs: number): void {
    const offer = this.#offer;
    if (offer === undefined) return;
    if (offer.ticket !== ticket || nowMs - offer.usedMs >= IDLE_MS_MAX) this.#drop();
  }

  close(): Promise<void> {
    this.#drop();
    return this.#working;
  }

  #begin(ticket: string, term: Term): Offer {
    const { replica, storage } = this.#context;
    this.#drop();
    const offer: Offer = {
      ticket,
      term,
      cancelled: new AbortController(),
      usedMs: 0,
      copy: undefined,
    };
    this.#offer = offer;
    // Without the entries that follow the copy, the member would need a snapshot as soon as it has started.
    replica.retention.keepForRepair(toIndex(replica.appliedIndex.index + 1));
    this.#working = this.#working
      .then(async () => {
        const image = await storage.store.exportImage(offer.cancelled.signal);
        const chunks = image.chunks[Symbol.asyncIterator]();
        offer.copy = { image, chunks, isConfirmed: false, part: undefined, nextOffset: 0 };
      })
      .catch((error: unknown) => {
        if (this.#offer === offer) this.#failed(error);
      });
    return offer;
  }

  #failed(error: unknown): void {
    const { clock, logger } = this.#context.ports;
    const { message } = errorOf(error);
    logger.log('warn', 'autopilot could not copy the store for a repair', { error: message });
    this.#failure = {
      reason: `the leader could not copy its store: ${message}`,
      untilMs: clock.monotonicMs() + (isDiskFullError(error) ? RETRY_FULL_MS : RETRY_MS),
    };
    this.#drop();
  }

  #drop(): void {
    const offer = this.#offer;
    if (offer === undefined) return;
    this.#offer = undefined;
    this.#context.replica.retention.keepForRepair(undefined);
    offer.cancelled.abort();
    this.#working = this.#working
      .then(() => offer.copy?.image.close())
      // The next start removes a copy that could not be deleted.
      .catch(() => undefined);
  }
}

async function readPart(copy: Copy, offset: number): Promise<Uint8Array> {
  copy.nextOffset = undefined;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  while (bytes < PART_BYTES) {
    const next = await copy.chunks.next();
    if (next.done === true) break;
    chunks.push(next.value);
    bytes += next.value.length;
  }
  copy.nextOffset = offset + bytes;
  return Buffer.concat(chunks);
}
