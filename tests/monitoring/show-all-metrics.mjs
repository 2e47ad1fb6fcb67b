/**
 * A preload for the daemon. A metric with labels appears in a scrape only once it has a series, so this gives each one a series when it is
 * registered.
 */
import { PrometheusMetrics } from '@kv/server/listening';

const { register } = PrometheusMetrics.prototype;
PrometheusMetrics.prototype.register = function (family) {
  family.child?.(...family.labelNames.map(() => 'example'));
  return register.call(this, family);
};
