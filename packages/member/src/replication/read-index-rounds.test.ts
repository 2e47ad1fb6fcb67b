/** Checks which read index round serves which linearizable read, and how rounds fail. */
import { toIndex, type LogIndex } from '@kv/raft';
import { beforeEach, describe, expect, it } from 'vitest';
import { ReadIndexRounds, type Reader } from './read-index-rounds.js';

let asked: Uint8Array[];
let applied: number;
let waiting: { readonly index: LogIndex; readonly reached: () => void }[];
let reads: ReadIndexRounds;
let heard: string[];
let nowMs: number;

beforeEach(() => {
  asked = [];
  applied = 5;
  waiting = [];
  heard = [];
  nowMs = 0;
  reads = new ReadIndexRounds(
    {
      requestIndex: (context) => asked.push(context),
      whenApplied: (index, reached) => {
        if (index <= applied) reached();
        else waiting.push({ index, reached });
        return () => undefined;
      },
      requestTimeoutMs: 7000,
      overlapClock: { monotonicMs: () => nowMs },
      roundFailed: () => undefined,
    },
    1,
  );
});

const reader = (name: string): Reader => ({
  ready: () => heard.push(`${name} ready`),
  failed: (failure) => heard.push(`${name} ${failure}`),
});
const answer = (n: number, index = 5): void => {
  reads.confirmed(asked[n] ?? new Uint8Array(0), toIndex(index));
};

describe('a round', () => {
  it('serves all who were there when it began; later ones wait for the next', () => {
    reads.join(reader('a'));
    reads.join(reader('b'));
    reads.begin(0);
    reads.join(reader('late'));
    expect(reads.wantsRound).toBe(false);
    answer(0);
    expect(heard).toEqual(['a ready', 'b ready']);
    expect(reads.wantsRound).toBe(true);
    reads.begin(1);
    answer(0);
    expect(heard).toHaveLength(2);
    answer(1);
    expect(heard.at(-1)).toBe('late ready');
  });

  it('waits until its index is applied', () => {
    reads.join(reader('a'));
    reads.begin(0);
    answer(0, 9);
    expect(heard).toEqual([]);
    waiting[0]?.reached();
    expect(heard).toEqual(['a ready']);
  });

  it('asks again after 500 ms with another context; an answer to either is good', () => {
    reads.join(reader('a'));
    reads.begin(0);
    reads.tick(400);
    expect(asked).toHaveLength(1);
    reads.tick(500);
    expect(asked).toHaveLength(2);
    expect(asked[0]).not.toEqual(asked[1]);
    answer(0);
    expect(heard).toEqual(['a ready']);
    answer(1);
    expect(heard).toHaveLength(1);
  });

  it('asks again when a term begins', () => {
    reads.join(reader('a'));
    reads.begin(0);
    reads.termBegan(10);
    expect(asked).toHaveLength(2);
  });

  it('fails all its readers after the request timeout, and no others', () => {
    reads.join(reader('a'));
    reads.begin(0);
    reads.join(reader('later'));
    reads.tick(6999);
    expect(heard).toEqual([]);
    reads.tick(7000);
    expect(heard).toEqual(['a timedOut']);
    reads.begin(7000);
    reads.tick(14_000);
    expect(heard.at(-1)).toBe('later timedOut');
  });

  it('asks again when the leader changes', () => {
    reads.join(reader('a'));
    reads.begin(0);
    reads.leaderChanged();
    expect(heard).toEqual([]);
    answer(1);
    expect(heard).toEqual(['a ready']);
  });

  it('stopping fails everybody, also who waits for the applied index, and who comes later', () => {
    reads.join(reader('applying'));
    reads.begin(0);
    answer(0, 9);
    reads.join(reader('asking'));
    reads.begin(1);
    reads.join(reader('waiting'));
    reads.stop();
    reads.join(reader('late'));
    expect(heard.sort()).toEqual(
      ['applying stopped', 'asking stopped', 'late stopped', 'waiting stopped'].sort(),
    );
    waiting[0]?.reached();
    expect(heard).toHaveLength(4);
  });

  it('answers that nobody asked for are ignored', () => {
    answer(0);
    reads.confirmed(new Uint8Array(3), toIndex(1));
    expect(heard).toEqual([]);
  });
});

describe('overlapping rounds', () => {
  function beginRounds(...names: string[]): void {
    for (const name of names) {
      reads.join(reader(name));
      reads.begin(nowMs);
      nowMs += 10;
    }
  }

  it('a response completes its round and the earlier ones, but no later one', () => {
    beginRounds('a', 'b', 'c');
    answer(1);
    answer(0);
    expect(heard).toEqual(['a ready', 'b ready']);
    answer(2);
    expect(heard.at(-1)).toBe('c ready');
  });

  it('a response to a request of a previous incarnation completes none', () => {
    beginRounds('a', 'b');
    reads.confirmed(Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 3), toIndex(1));
    expect(heard).toEqual([]);
  });

  it('each has its own timeout, and they share a retry', () => {
    beginRounds('a', 'b', 'c');
    reads.tick(7000);
    expect(asked).toHaveLength(4);
    answer(3);
    expect(heard).toEqual(['a timedOut', 'b ready', 'c ready']);
  });

  it('are limited in number', () => {
    beginRounds(...Array.from({ length: 32 }, String));
    reads.join(reader('more'));
    expect(reads.wantsRound).toBe(false);
  });
});
