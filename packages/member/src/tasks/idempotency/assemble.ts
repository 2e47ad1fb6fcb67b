/** Builds the parts for writes with an idempotency key, and registers their metrics. */
import type { Metrics } from '@kv/base';
import type { KeptResults, ResultCounts } from '../../state/kept-results.js';
import type { MemberContext } from '../../context/context.js';
import { KeyedWrites } from '../../pipeline/keyed-writes.js';
import { ResultTicks } from './result-ticks.js';

export interface IdempotencyParts {
  readonly writes: KeyedWrites;
  readonly ticks: ResultTicks;
}

export function assembleIdempotency(context: MemberContext): IdempotencyParts {
  const { config, ports, replica } = context;
  const { results } = context.state;
  const { proposer } = replica;
  registerMetrics(ports.metrics, results);
  return {
    writes: new KeyedWrites(proposer, results),
    ticks: new ResultTicks({
      results,
      config,
      proposer,
      clock: ports.clock,
      metrics: ports.metrics,
      random: ports.random,
      leaderTerm: () => replica.leaderTerm,
    }),
  };
}

const COUNTERS: readonly (readonly [keyof ResultCounts, name: string, help: string])[] = [
  ['kept', 'writes', 'Writes with an idempotency key that were applied.'],
  ['replayed', 'replays', 'Repeated writes that got the result of an earlier attempt.'],
  [
    'unproven',
    'unknown_outcomes',
    'Retries that were refused because an earlier attempt may have been forgotten.',
  ],
  [
    'reused',
    'reused_keys',
    'Writes that were refused because their key belongs to a different request.',
  ],
  ['tooLarge', 'large_responses', 'Responses of which only the revision was kept.'],
  [
    'evictedEarly',
    'early_evictions',
    'Results that were evicted to stay within --idempotency-keys-max-bytes.',
  ],
];

function registerMetrics(metrics: Metrics, results: KeptResults): void {
  for (const [count, name, help] of COUNTERS) {
    metrics.counterOf(`kv_idempotency_${name}_total`, help, () => results.counts[count]);
  }
  metrics.gaugeOf(
    'kv_idempotency_results',
    'Results of writes that the cluster keeps.',
    () => results.size,
  );
  metrics.gaugeOf('kv_idempotency_results_bytes', 'Size of the kept results.', () => results.bytes);
}
