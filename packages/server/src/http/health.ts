/**
 * The health endpoints `/health`, `/livez` and `/readyz`. They are answered from the member's local state and from
 * linearizable reads.
 */
import { errorOf, type Counter, type Gauge, type Logger, type Metrics } from '@kv/base';
import type { MemberHealth } from '@kv/member';
import { replyText } from './answers.js';
import type { HttpHandler, HttpReply, HttpRequest } from './exchange.js';

/**
 * The part of a member's state that health checks use. Reading it is cheap, and it is never older than the current
 * event-loop iteration.
 */
export interface HealthView {
  /** The ID of the current leader, or 0n if no leader is known. */
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  /** The active alarms of all members of the cluster. */
  readonly alarms: readonly { readonly type: 'nospace' | 'corrupt' }[];
}

export interface HealthSource {
  view(): HealthView;
  /** Resolves when the member could serve a linearizable read. Rejects with the error that such a read would get. */
  linearizableRead(signal: AbortSignal): Promise<void>;
  /** Returns why the member does not serve clients, or undefined if it does. */
  obstacle?(): string | undefined;
  /** Returns the member's judgement of its own health, if it has one yet. */
  health?(): MemberHealth | undefined;
}

type CheckName =
  | 'data_corruption'
  | 'serializable_read'
  | 'linearizable_read'
  | 'non_learner'
  | 'serving'
  | 'progress';

/** A health check. It resolves with the reason for its failure, or with undefined if it passed. */
type Check = (source: HealthSource, signal: AbortSignal) => Promise<string | undefined>;

const CHECKS: Readonly<Record<CheckName, Check>> = {
  data_corruption: (source) =>
    Promise.resolve(
      source.view().alarms.some((alarm) => alarm.type === 'corrupt')
        ? 'alarm activated: CORRUPT'
        : undefined,
    ),
  // etcd checks this with a serializable read of the empty key, which touches no data. Reading the member's state is
  // equivalent: it fails only if the member itself cannot respond.
  serializable_read: (source) => {
    source.view();
    return Promise.resolve(undefined);
  },
  linearizable_read: async (source, signal) => {
    // Fail at once, because a probe would give up before the read times out.
    const trouble = troubleOf(source);
    if (trouble === undefined) await source.linearizableRead(signal);
    return trouble;
  },
  non_learner: (source) =>
    Promise.resolve(source.view().isLearner ? 'not supported for learner' : undefined),
  // etcd has no such checks, so they are listed only while they fail.
  serving: (source) => Promise.resolve(source.obstacle?.()),
  progress: (source) => Promise.resolve(troubleOf(source)),
};

/** Returns why the member judges itself not ready, or undefined if it is ready. */
function troubleOf(source: HealthSource): string | undefined {
  const health = source.health?.();
  if (health?.cause === undefined || health.isReady) return undefined;
  return `${health.cause}: ${health.reason}${health.isAside ? '; it has stepped aside' : ''}`;
}

const ENDPOINTS: Readonly<Record<'livez' | 'readyz', readonly CheckName[]>> = {
  livez: ['serializable_read'],
  readyz: ['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner'],
};

/** The handlers of the health endpoints, and their metrics. */
export class Health {
  readonly #source: HealthSource;
  readonly #logger: Logger;
  readonly #success: Counter;
  readonly #failures: Counter;
  readonly #last: Gauge;
  readonly #runs: Counter;

  constructor(source: HealthSource, metrics: Metrics, logger: Logger) {
    this.#source = source;
    this.#logger = logger;
    this.#success = metrics.counter(
      'etcd_server_health_success',
      'Number of /health requests that succeeded.',
    );
    this.#failures = metrics.counter(
      'etcd_server_health_failures',
      'Number of /health requests that failed.',
    );
    this.#last = metrics.gauge(
      'etcd_server_healthcheck',
      'Latest result of each /livez and /readyz check: 1 if it passed, 0 if it failed.',
      ['type', 'name'],
    );
    this.#runs = metrics.counter(
      'etcd_server_healthchecks_total',
      'Number of times that each /livez and /readyz check has run, by result.',
      ['type', 'name', 'status'],
    );
  }

  /** Returns the handler for a path, or undefined if the path is not a health endpoint. */
  find(path: string, isForMetrics = false): HttpHandler | undefined {
    if (path === '/health')
      return (request, reply) => this.#serveHealth(request, reply, isForMetrics);
    const [, type = '', single, ...more] = path.split('/');
    if ((type !== 'livez' && type !== 'readyz') || more.length > 0) return undefined;
    const all = ENDPOINTS[type];
    const only = single === undefined ? undefined : all.find((name) => name === single);
    if (single !== undefined && only === undefined) return undefined;
    return ({ query, signal }, reply) => {
      const parameters = new URLSearchParams(query);
      const excluded = parameters.getAll('exclude');
      const names = only === undefined ? all.filter((name) => !excluded.includes(name)) : [only];
      if (type === 'readyz' && this.#source.obstacle?.() !== undefined) names.push('serving');
      const health =
        type === 'readyz' && only === undefined && !excluded.includes('progress')
          ? this.#source.health?.()
          : undefined;
      // An operator who excludes the read wants a member without a quorum to stay ready for serializable reads.
      if (health?.isReady === false && (health.isAside || names.includes('linearizable_read')))
        names.push('progress');
      return this.#serveChecks(type, names, parameters.has('verbose'), signal, reply);
    };
  }

  async #serveHealth(
    { query, signal }: Pick<HttpRequest, 'query' | 'signal'>,
    reply: HttpReply,
    isForMetrics: boolean,
  ): Promise<void> {
    const parameters = new URLSearchParams(query);
    // On a metrics URL, `serializable=true` is the liveness probe of kubeadm before 1.31, which must not kill a member that waits.
    const isLiveness = isForMetrics && parameters.get('serializable') === 'true';
    const reason =
      (await runCheck(
        (source) => healthReason(source, parameters, signal),
        this.#source,
        signal,
      )) ?? (isLiveness ? undefined : this.#source.obstacle?.());
    if (reason === undefined) {
      this.#success.inc();
      reply.start(200, { 'Content-Type': 'text/plain; charset=utf-8' });
      reply.end('{"health":"true","reason":""}');
      return;
    }
    this.#failures.inc();
    this.#logger.log('warn', 'serving /health false', { reason });
    replyText(reply, 503, `${JSON.stringify({ health: 'false', reason })}\n`);
  }

  async #serveChecks(
    type: 'livez' | 'readyz',
    names: readonly CheckName[],
    verbose: boolean,
    signal: AbortSignal,
    reply: HttpReply,
  ): Promise<void> {
    const results = await Promise.all(names.map((name) => this.#run(type, name, signal)));
    const lines = results.map(({ name, error }) =>
      error === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${error}\n`,
    );
    if (results.every(({ error }) => error === undefined)) {
      replyText(reply, 200, `${verbose ? lines.join('') : ''}ok\n`);
      return;
    }
    const checked = lines.map((line) => line.trim());
    this.#logger.log('warn', 'health check failed', { type, checks: checked });
    replyText(reply, 503, `${lines.join('')}\n`);
  }

  async #run(
    type: 'livez' | 'readyz',
    name: CheckName,
    signal: AbortSignal,
  ): Promise<{ readonly name: CheckName; readonly error: string | undefined }> {
    const error = await runCheck(CHECKS[name], this.#source, signal);
    // A check that only ever runs to fail would stay at 0 in the metrics. Other metrics report these two.
    if (name === 'serving' || name === 'progress') return { name, error };
    this.#last.set(error === undefined ? 1 : 0, type, name);
    this.#runs.inc(1, type, name, error === undefined ? 'success' : 'error');
    return { name, error };
  }
}

async function runCheck(
  check: Check,
  source: HealthSource,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    return await check(source, signal);
  } catch (error) {
    return errorOf(error).message;
  }
}

const ALARM_NAMES = { nospace: 'NOSPACE', corrupt: 'CORRUPT' } as const;

/** Returns the reason of the first failed check of `/health`, or undefined if the member is healthy. */
async function healthReason(
  source: HealthSource,
  query: URLSearchParams,
  signal: AbortSignal,
): Promise<string | undefined> {
  const excluded = query.getAll('exclude');
  const serializable = query.get('serializable') === 'true';
  const { alarms, leaderId } = source.view();
  const alarm = alarms.find(({ type }) => !excluded.includes(ALARM_NAMES[type]));
  if (alarm !== undefined) return `ALARM ${ALARM_NAMES[alarm.type]}`;
  if (serializable) return undefined;
  if (leaderId === 0n) return 'RAFT NO LEADER';
  const error = await runCheck(CHECKS.linearizable_read, source, signal);
  return error === undefined ? undefined : `RANGE ERROR:${error}`;
}
