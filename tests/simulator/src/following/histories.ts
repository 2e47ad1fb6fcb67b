/**
 * The checker of the following simulation. A restore gives the source a new history, which shares a prefix with the old one. Each store of
 * the follower must be a prefix of one of these histories, and never a mixture of two.
 */
import { createHash } from 'node:crypto';
import type { RequestResult } from '@kv/mvcc';
import { promised } from '../violation.js';

interface Step {
  /** The digest of the revision's events. */
  readonly events: string;
  /** The digest of all revisions up to this one. */
  readonly chain: string;
}

/** Indexed by revision. */
type History = Step[];

const FIRST: Step = { events: '', chain: '' };

const digestOf = (text: string): string => createHash('sha1').update(text).digest('base64');

function stepAfter(before: Step | undefined, { events }: RequestResult): Step {
  const texts = events.map(({ type, kv }) => `${type} ${Buffer.from(kv.encoded).toString('hex')}`);
  const digest = digestOf(texts.join());
  return { events: digest, chain: digestOf(`${before?.chain ?? '?'} ${digest}`) };
}

export class Histories {
  /** Set if two histories had the same events in the revision at which the follower resumed. Only a hash can tell them apart. */
  isExcused = false;
  #current: History = [FIRST, FIRST];
  readonly #all: History[] = [this.#current];
  #followed: History = [];

  get revision(): number {
    return this.#current.length - 1;
  }

  /** Returns the source's present history. It grows until the next restore. */
  get current(): readonly Step[] {
    return this.#current;
  }

  sourceApplied(changes: readonly RequestResult[]): void {
    for (const change of changes) {
      if (change.revision in this.#current) continue;
      this.#current[change.revision] = stepAfter(this.#current[change.revision - 1], change);
    }
  }

  /** `history` is the one that the backup was taken from. */
  restored(history: readonly Step[], revision: number): void {
    this.#current = history.slice(0, revision + 1);
    this.#all.push(this.#current);
  }

  /** The follower has a new store, from a snapshot of `history`. */
  storeBegan(history: readonly Step[]): void {
    this.#followed = [...history];
    this.isExcused = false;
  }

  followerApplied(changes: readonly RequestResult[]): void {
    for (const change of changes) {
      const { revision } = change;
      const before = this.#followed[revision - 1];
      const step = (this.#followed[revision] = stepAfter(before, change));
      if (this.isExcused || this.#all.some((each) => each[revision]?.chain === step.chain))
        continue;
      const origins = this.#all.filter((each) => each[revision]?.events === step.events);
      promised(
        origins.length > 0,
        'state-machine',
        () => `revision ${revision} of the follower has events that the source never had`,
      );
      this.isExcused = origins.some((each) => each[revision - 1]?.events === before?.events);
      promised(
        this.isExcused,
        'log-matching',
        () => `revision ${revision} of the follower continues another history of the source`,
      );
    }
  }

  /** Whether the follower's store, at this revision, is a prefix of the source's present history. */
  continues(revision: number): boolean {
    return this.#followed[revision]?.chain === this.#current[revision]?.chain;
  }
}
