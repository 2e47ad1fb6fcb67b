/** The metrics that count the learner promotions that this member has made or refused. */
import type { Metrics } from '@kv/base';
import { rpcErrorOf } from '../../pipeline/status.js';
import type { PromotionFailure } from '../../pipeline/membership-failures.js';
import { PROMOTION_REFUSALS, type PromotionParts } from './promotion.js';

export function promotionMetrics(metrics: Metrics): PromotionParts['metrics'] {
  const refusals = metrics.counter(
    'etcd_server_learner_promote_failures',
    'Learner promotions that this member refused, by reason.',
    ['Reason'],
  );
  return {
    promoted: metrics.counter(
      'etcd_server_learner_promote_successes',
      'Learners that this member, as leader, has promoted.',
    ),
    refused: (why) => {
      refusals.inc(1, reasonOf(why));
    },
  };
}

function reasonOf(failure: PromotionFailure): string {
  switch (failure) {
    case 'memberNotFound':
    case 'notLearner':
    case 'learnerNotReady':
      return PROMOTION_REFUSALS[failure].text;
    default:
      return rpcErrorOf(failure).message;
  }
}
