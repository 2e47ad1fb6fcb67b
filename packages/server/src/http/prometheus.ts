/**
 * Implements the `Metrics` interface for Prometheus. Our own metrics are plain numbers; the metrics of the Node process
 * come from prom-client.
 */
import { setImmediate } from 'node:timers/promises';
import { Registry, collectDefaultMetrics } from 'prom-client';
import type { Counter, Gauge, Histogram, Metrics } from '@kv/base';
import { invariant } from '@kv/wire';
import { CONTENT_TYPES, ending, formatBound, head, labelText, line } from './exposition-format.js';
import type { ExpositionForm } from './exposition-format.js';
import {
  CallbackFamily,
  HistogramFamily,
  ValueFamily,
  observe,
  sampledFamily,
} from './exposition.js';
import type { Family, IsObsolete, Sample } from './exposition.js';
import { descriptorsMax } from './process-metrics.js';
import { overdueFamily, type WatchedTask } from './task-metric.js';

/**
 * The approximate number of characters of a scrape that are produced in one event-loop iteration. That takes about a
 * millisecond.
 */
export const CHUNK_CHARACTERS: number = 32 * 1024;

/**
 * How often the event loop's delay is sampled. Each sample wakes the process, and with prom-client's default of 10 ms they take half of an idle
 * member's CPU time. `kv_server_loop_delay_seconds` has more samples, from wake-ups that happen anyway.
 */
const LAG_SAMPLE_MS = 1000;
/**
 * These metrics include the time between two samples. Dashboards and alerts expect the default's 10 ms there, so the rest is
 * subtracted.
 */
const SAMPLED_LAG = /^nodejs_eventloop_lag_(min|max|mean|p\d+)_seconds$/;
const EXTRA_LAG_SECONDS = (LAG_SAMPLE_MS - 10) / 1000;

type ProcessMetric = Awaited<ReturnType<Registry['getMetricsAsJSON']>>[number];

export class PrometheusMetrics implements Metrics {
  /** The `Content-Type` of the response to a scrape. */
  readonly contentType: string = CONTENT_TYPES.prometheus;
  readonly #families = new Map<string, Family>();
  readonly #process: Registry | undefined;
  readonly #scrapes: ScrapeCounts | undefined;
  readonly #tasks: WatchedTask[] = [];
  #isObsolete: IsObsolete | undefined;

  /** With `withProcess`, the metrics of the Node process (memory, file descriptors, event loop) are exposed as well. */
  constructor(options: { readonly withProcess: boolean } = { withProcess: false }) {
    if (!options.withProcess) return;
    this.#process = new Registry();
    collectDefaultMetrics({ register: this.#process, eventLoopMonitoringPrecision: LAG_SAMPLE_MS });
    this.#scrapes = scrapeCounts(this);
  }

  counter(name: string, help: string, labelNames: readonly string[] = []): Counter {
    const family = this.register(new ValueFamily('counter', name, help, labelNames));
    return {
      inc(amount = 1, ...labels) {
        family.child(...labels).value += amount;
      },
    };
  }

  gauge(name: string, help: string, labelNames: readonly string[] = []): Gauge {
    const family = this.register(new ValueFamily('gauge', name, help, labelNames));
    return {
      set(value, ...labels) {
        family.child(...labels).value = value;
      },
    };
  }

  gaugeOf(name: string, help: string, read: () => number): void {
    this.register(new CallbackFamily('gauge', name, help, read));
  }

  counterOf(name: string, help: string, read: () => number): void {
    this.register(new CallbackFamily('counter', name, help, read));
  }

  readonly seriesOf?: NonNullable<Metrics['seriesOf']> = (type, name, help, labelName, read) => {
    const series = (): [number, string][] => Array.from(read(), ([label, value]) => [value, label]);
    this.register(sampledFamily(name, help, [labelName], series, type));
  };

  readonly pruneSeries?: NonNullable<Metrics['pruneSeries']> = (isObsolete) => {
    this.#isObsolete = isObsolete;
  };

  readonly taskOf?: NonNullable<Metrics['taskOf']> = (name, overdue) => {
    if (this.#tasks.length === 0) this.register(overdueFamily(this.#tasks));
    this.#tasks.push({ name, overdue });
  };

  histogram(
    name: string,
    help: string,
    buckets: readonly number[],
    labelNames: readonly string[] = [],
  ): Histogram {
    const family = this.register(new HistogramFamily(name, help, buckets, labelNames));
    const { bounds } = family;
    return {
      observe(value, ...labels) {
        observe(bounds, family.child(...labels), value);
      },
      of(...labels) {
        const sample = family.child(...labels);
        return {
          observe: (value) => {
            observe(bounds, sample, value);
          },
        };
      },
    };
  }

  /** Registers a metric family that the caller has created and updates directly. */
  register<T extends Family>(family: T): T {
    invariant(!this.#families.has(family.name), 'a metric is made once', { name: family.name });
    this.#families.set(family.name, family);
    return family;
  }

  /**
   * Counts the start of a scrape, and returns the function that counts its end.
   */
  beginScrape(): (status: 200 | 500) => void {
    const counts = this.#scrapes;
    if (counts === undefined) return () => undefined;
    counts.inFlight.value++;
    return (status) => {
      counts.inFlight.value--;
      counts.finished[status].value++;
    };
  }

  /** Returns all metrics in the Prometheus text format, with the families sorted by name. */
  async expose(): Promise<string> {
    let text = '';
    for await (const chunk of this.textChunks('prometheus')) text += chunk;
    return text;
  }

  /**
   * Produces the text of all metrics in chunks. There can be thousands of series, so `pause` is awaited between chunks
   * to let other work run.
   */
  async *textChunks(
    form: ExpositionForm,
    pause: () => Promise<void> = setImmediate,
  ): AsyncGenerator<string> {
    if (this.#isObsolete !== undefined) {
      for (const family of this.#families.values()) family.prune?.(this.#isObsolete);
    }
    let chunk = '';
    for (const pieces of await this.#sorted(form)) {
      for (const piece of pieces()) {
        chunk += piece;
        if (chunk.length < CHUNK_CHARACTERS) continue;
        yield chunk;
        chunk = '';
        await pause();
      }
    }
    yield chunk + ending(form);
  }

  /** Returns one function per metric family, sorted by the family's name. Each produces the text of its family. */
  async #sorted(form: ExpositionForm): Promise<readonly (() => Iterable<string>)[]> {
    const all = new Map<string, () => Iterable<string>>();
    for (const metric of (await this.#process?.getMetricsAsJSON()) ?? []) {
      all.set(metric.name, () => [processText(metric, form)]);
    }
    for (const family of this.#families.values()) {
      all.set(family.name, () => family.pieces?.(form) ?? [family.text()]);
    }
    return [...all.keys()].sort().flatMap((name) => all.get(name) ?? []);
  }
}

interface ScrapeCounts {
  readonly inFlight: Sample;
  readonly finished: Readonly<Record<200 | 500, Sample>>;
}

/**
 * Registers the scrape counters under the names of Go's promhttp handler, which dashboards use to detect failing
 * scrapes.
 */
function scrapeCounts(metrics: PrometheusMetrics): ScrapeCounts {
  const name = 'promhttp_metric_handler_requests';
  const inFlight = new ValueFamily('gauge', `${name}_in_flight`, 'Number of scrapes in progress.');
  const finished = new ValueFamily(
    'counter',
    `${name}_total`,
    'Number of scrapes, by HTTP status code.',
    ['code'],
  );
  metrics.register(inFlight);
  metrics.register(finished);
  // We never count a 503, but the series must exist because alerts sum it with the other status codes.
  finished.child('503');
  return {
    inFlight: inFlight.child(),
    finished: { 200: finished.child('200'), 500: finished.child('500') },
  };
}

function processText(metric: ProcessMetric, form: ExpositionForm): string {
  // The values of prom-client's type enumeration are the same strings that the text format uses.
  const type = METRIC_TYPES.find((known) => known === String(metric.type)) ?? 'gauge';
  const lines = metric.values.map((sample) => {
    const name = 'metricName' in sample ? String(sample.metricName) : metric.name;
    const labels = Object.entries(sample.labels);
    const values = labels.map(([label, value]) =>
      typeof value === 'number' && label === 'le' ? formatBound(value, form) : String(value),
    );
    const names = labels.map(([label]) => label);
    return line(name, labelText(names, values), corrected(name, sample.value));
  });
  return lines.length === 0 ? '' : head(metric.name, metric.help, type, form) + lines.join('');
}

function corrected(name: string, value: number): number {
  // prom-client reads this limit only once, but `prlimit` can change it.
  if (name === 'process_max_fds') return descriptorsMax() ?? value;
  return SAMPLED_LAG.test(name) ? Math.max(0, value - EXTRA_LAG_SECONDS) : value;
}

const METRIC_TYPES = ['counter', 'gauge', 'histogram', 'summary'] as const;
