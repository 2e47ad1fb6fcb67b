/**
 * A simulated client that follows docs/reference/idempotency.md: it retries each write until it gets a result. The network holds back some
 * of its attempts for seconds, so that they arrive after the write has been retried, and often after its result has been evicted.
 */
import { Actor } from '@kv/member/testing';
import { kvService, PutRequest, RangeRequest, TxnRequest, type UnaryMethod } from '@kv/proto';
import {
  appliedRevisionIn,
  IDEMPOTENCY_KEY,
  IDEMPOTENCY_RETRY,
  IDEMPOTENCY_SINCE,
  idempotencyErrors,
  idempotencyService,
} from '@kv/proto/idempotency';
import type { Chance } from '../chance.js';
import type { CallOutcome, Connections } from '../connection.js';
import type { Machine } from '../machine.js';
import type { Timeline } from '../timeline.js';
import { Violation } from '../violation.js';
import type { RetryCounts } from './counts.js';
import { idIn, type Ledger } from './ledger.js';

const ATTEMPT_MS = 400;
const DEADLINE_MS = 6_000;
const LATE_MS_MAX = 4_000;
const THINK_MS = 180;
/** A value of this size makes the next response for its key too large to keep. */
const LARGE_BYTES = 33_000;

export interface RetryingClientParts {
  readonly name: string;
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly connections: Connections;
  readonly machines: readonly Machine[];
  readonly ledger: Ledger;
  readonly counts: RetryCounts;
  readonly note: (text: string) => void;
}

type Metadata = Readonly<Record<string, string>>;

/** The revision of a write, and the id in the value that it replaced. */
interface Result {
  readonly revision: number;
  readonly previous: string;
}

interface Write {
  readonly id: string;
  readonly send: (metadata: Metadata) => Promise<CallOutcome<Result>>;
}

export class RetryingClient {
  /** The simulated time of the last acknowledgement of a write with a key. */
  acknowledgedAtMs = 0;
  readonly #parts: RetryingClientParts;
  readonly #actor: Actor;
  #since = '';
  #writes = 0;
  #isStopped = false;

  constructor(parts: RetryingClientParts) {
    this.#parts = parts;
    this.#actor = new Actor(parts.name);
  }

  start(): void {
    this.#watch(this.#run());
  }

  stop(): void {
    this.#isStopped = true;
  }

  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!(error instanceof Violation)) throw error;
      this.#parts.timeline.fail(error);
    });
  }

  async #run(): Promise<void> {
    const { timeline, chance, connections, machines } = this.#parts;
    while (!this.#isStopped) {
      await timeline.wait(chance.waitMs(THINK_MS), this.#actor);
      if (this.#since === '' || chance.happens(0.3)) {
        const machine = chance.pick(machines);
        const outcome = await connections.call(
          this.#actor,
          machine,
          idempotencyService.since,
          {},
          ATTEMPT_MS,
        );
        if (outcome.type !== 'ok') continue;
        this.#since = outcome.response.since;
      }
      await this.#complete(this.#newWrite());
    }
  }

  async #complete(write: Write): Promise<void> {
    const { timeline, chance, ledger, counts, note } = this.#parts;
    const { id } = write;
    const hasKey = this.#since !== '';
    const first = hasKey ? { [IDEMPOTENCY_KEY]: id, [IDEMPOTENCY_SINCE]: this.#since } : {};
    if (!hasKey) counts.withoutKey++;
    const endMs = timeline.nowMs + DEADLINE_MS;
    for (let isRetry = false; timeline.nowMs < endMs;) {
      if (isRetry) counts.retries++;
      const outcome = await this.#attempt(
        write,
        isRetry ? { ...first, [IDEMPOTENCY_RETRY]: 'true' } : first,
      );
      note(
        `${id} ${isRetry ? 'retry' : 'first'}: ${outcome.type === 'ok' ? outcome.response.revision : outcome.message}`,
      );
      if (this.#isAcknowledged(id, outcome)) {
        if (isRetry) counts.acknowledgedRetries++;
        if (hasKey) this.acknowledgedAtMs = timeline.nowMs;
        return;
      }
      if (outcome.type === 'error' && !isRetry) {
        ledger.refused(id);
        this.#since = '';
        return;
      }
      if (outcome.type !== 'ok' && outcome.message === idempotencyErrors.unproven.message) {
        counts.unproven++;
        return;
      }
      if (!hasKey) return;
      isRetry = true;
      await timeline.wait(chance.waitMs(THINK_MS), this.#actor);
    }
  }

  /** Sends an attempt. Sometimes the request is delayed until long after the client has given up on it, or the response is lost. */
  async #attempt(write: Write, metadata: Metadata): Promise<CallOutcome<Result>> {
    const { timeline, chance } = this.#parts;
    if (chance.happens(0.12)) {
      this.#watch(this.#sendLate(write, metadata));
      return { type: 'unknown', message: 'the request is delayed' };
    }
    const outcome = await write.send(metadata);
    if (!chance.happens(0.15)) return outcome;
    await timeline.wait(chance.waitMs(ATTEMPT_MS), this.#actor);
    return { type: 'unknown', message: 'the response is lost' };
  }

  async #sendLate({ id, send }: Write, metadata: Metadata): Promise<void> {
    const { timeline, chance, counts, note } = this.#parts;
    await timeline.wait(chance.below(chance.pick([ATTEMPT_MS, LATE_MS_MAX])), this.#actor);
    counts.lateAttempts++;
    const outcome = await send(metadata);
    note(`${id} late: ${outcome.type === 'ok' ? outcome.response.revision : outcome.message}`);
    if (this.#isAcknowledged(id, outcome)) counts.lateReplayed++;
    else if (outcome.type === 'error' && outcome.message === idempotencyErrors.expired.message) {
      counts.lateRefused++;
    }
  }

  /** Returns whether the outcome says that the write was applied, and checks what it says. */
  #isAcknowledged(id: string, outcome: CallOutcome<Result>): boolean {
    const { ledger, counts } = this.#parts;
    if (outcome.type === 'ok') {
      ledger.acknowledged(id, outcome.response.revision, outcome.response.previous);
      return true;
    }
    if (outcome.message === idempotencyErrors.reused.message) {
      throw new Violation('correctness', 'exactly-once', `${id} is refused as a different request`);
    }
    const revision = appliedRevisionIn(outcome.message);
    if (revision === undefined) return false;
    counts.tooLarge++;
    ledger.acknowledged(id, revision, undefined);
    return true;
  }

  /** Makes a put that returns the previous value, or a transaction that reads a range before it puts, which is applied as a long entry. */
  #newWrite(): Write {
    const { name, chance } = this.#parts;
    const id = `${name}.${++this.#writes}`;
    const key = Buffer.from(`k${chance.below(4)}`);
    const value = Buffer.from(chance.happens(0.01) ? id.padEnd(LARGE_BYTES) : id);
    if (chance.happens(0.6)) {
      const put = PutRequest.create({ key, value, prevKv: true });
      return this.#writeOf(id, kvService.put, put, ({ header, prevKv }) => ({
        revision: Number(header?.revision),
        previous: idIn(prevKv?.value),
      }));
    }
    const txn = TxnRequest.fromPartial({
      success: [
        {
          request: {
            $case: 'requestRange',
            value: RangeRequest.create({ key, rangeEnd: Buffer.concat([key, key]) }),
          },
        },
        { request: { $case: 'requestPut', value: PutRequest.create({ key, value }) } },
      ],
    });
    return this.#writeOf(id, kvService.txn, txn, ({ header, responses }) => {
      const read = responses[0]?.response;
      const kvs = read?.$case === 'responseRange' ? read.value.kvs : [];
      return { revision: Number(header?.revision), previous: idIn(kvs[0]?.value) };
    });
  }

  #writeOf<Request, Response>(
    id: string,
    method: UnaryMethod<Request, Response>,
    request: Request,
    resultOf: (response: Response) => Result,
  ): Write {
    const { connections, chance, machines } = this.#parts;
    const send = async (metadata: Metadata): Promise<CallOutcome<Result>> => {
      const machine = chance.pick(machines);
      const outcome = await connections.call(
        this.#actor,
        machine,
        method,
        request,
        ATTEMPT_MS,
        'saysNothing',
        metadata,
      );
      return outcome.type === 'ok' ? { type: 'ok', response: resultOf(outcome.response) } : outcome;
    };
    return { id, send };
  }
}
