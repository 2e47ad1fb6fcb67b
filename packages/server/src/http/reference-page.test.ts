/**
 * Goal: the reference lists every route of the route table, and the metrics of the Node process. With `KV_UPDATE_DOCS=1` the tests rewrite
 * the pages.
 */
import { need, needs } from '@kv/harness';
import { Registry, collectDefaultMetrics } from 'prom-client';
import { it } from 'vitest';
import {
  checkDescribedTable,
  checkPart,
  code,
  prose,
  table,
} from '../../../../scripts/test/reference-page.mjs';
import { notFound } from './answers.js';
import { PrometheusMetrics } from './prometheus.js';
import { clientRoutes, observationRoutes, type ClientParts } from './routes.js';

const parts: ClientParts = {
  health: { find: () => undefined },
  metrics: new PrometheusMetrics(),
  member: { view: () => ({ clusterVersion: undefined, storageVersion: undefined }) },
  keys: notFound,
};

it('describes every route of the route table', () => {
  const observed = observationRoutes(parts, 'metrics').map(({ path }) => path);
  const rows = clientRoutes(parts).map(({ path, parameter, guard }) => [
    code(parameter === undefined ? path : `${path}?${parameter}=`),
    guard,
    observed.includes(path) ? 'yes' : 'no',
  ]);
  checkDescribedTable('http', 'routes', ['Path', 'Guard', 'On a metrics URL', 'Description'], rows);
});

it('lists the metrics of the Node process', needs(need.linux()), () => {
  const register = new Registry();
  collectDefaultMetrics({ register });
  const rows = register
    .getMetricsAsArray()
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((metric) => [
      code(metric.name),
      String(metric.type),
      (Reflect.get(metric, 'labelNames') as readonly string[]).map(code).join(', '),
      prose(metric.help),
    ]);
  checkPart('metrics', 'process', `\n${table(['Metric', 'Type', 'Labels', 'Description'], rows)}`);
});
