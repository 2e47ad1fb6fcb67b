/**
 * Creates the process-wide budget for memory held on behalf of clients, together with its timer, log messages and
 * metrics.
 */
import type { Clock, Logger, Metrics } from '@kv/base';
import { MemoryBudget, type BudgetHolder } from '@kv/load';

export interface ClientBudgetOptions {
  readonly limitBytes: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface ClientBudget {
  readonly budget: MemoryBudget;
  /** Stops the budget's timer, and logs the events that have not been logged yet. */
  close(): void;
}

const TICK_MS = 1000;
/**
 * The most clients that get a log line of their own in each one-second interval. All others are summed up in one line.
 */
const NAMED_CLIENTS_MAX = 10;

/** Aggregates log messages into one line per client and second, however many of the client's streams were affected. */
class ClientLogSummary {
  readonly #logger: Logger;
  readonly #message: string;
  readonly #limitBytes: number;
  readonly #named = new Map<string, { what: string; count: number; bytes: number }>();
  #unnamed = 0;

  constructor({ logger, limitBytes }: ClientBudgetOptions, message: string) {
    this.#logger = logger;
    this.#limitBytes = limitBytes;
    this.#message = message;
  }

  add({ client, what }: BudgetHolder, bytes: number): void {
    const line = this.#named.get(client);
    if (line !== undefined) {
      line.count += 1;
      line.bytes += bytes;
    } else if (this.#named.size < NAMED_CLIENTS_MAX) {
      this.#named.set(client, { what, count: 1, bytes });
    } else this.#unnamed += 1;
  }

  flush(): void {
    const budget = { 'budget-bytes': this.#limitBytes };
    for (const [client, line] of this.#named) {
      this.#logger.log('warn', this.#message, { 'remote-addr': client, ...line, ...budget });
    }
    if (this.#unnamed > 0) {
      this.#logger.log('warn', this.#message, { 'of-other-clients': this.#unnamed, ...budget });
    }
    this.#named.clear();
    this.#unnamed = 0;
  }
}

/** Opens the memory budget that a member, its listeners and its transports share. */
export function openClientBudget(options: ClientBudgetOptions): ClientBudget {
  const { limitBytes, clock, metrics } = options;
  const shedLines = new ClientLogSummary(options, 'shed a client to stay within the memory budget');
  const refusedLines = new ClientLogSummary(options, 'refused a client: the memory budget is full');
  let shedTotal = 0;
  let refusedTotal = 0;
  const budget = new MemoryBudget({
    limitBytes,
    onShed: (holder, bytes) => {
      shedTotal += 1;
      shedLines.add(holder, bytes);
    },
    onRefused: (holder, bytes) => {
      refusedTotal += 1;
      refusedLines.add(holder, bytes);
    },
  });
  metrics.gaugeOf(
    'kv_client_memory_limit_bytes',
    'The budget for all memory that is held on behalf of clients.',
    () => limitBytes,
  );
  metrics.gaugeOf(
    'kv_client_memory_used_bytes',
    'Memory that is held on behalf of clients. Backpressure starts at three quarters of the limit.',
    () => budget.usedBytes,
  );
  metrics.gaugeOf(
    'kv_client_memory_standing_bytes',
    'The part of the used memory that is reserved for open connections, streams and watchers. At most half of the limit.',
    () => budget.reservedBytes,
  );
  metrics.counterOf(
    'kv_client_memory_shed_total',
    'Requests, streams and connections that were ended to stay within the budget.',
    () => shedTotal,
  );
  metrics.counterOf(
    'kv_client_memory_refused_total',
    'Connections, streams and watchers that were refused because the budget was full.',
    () => refusedTotal,
  );
  const flush = (): void => {
    shedLines.flush();
    refusedLines.flush();
  };
  const timer = clock.every(TICK_MS, () => {
    budget.tick();
    flush();
  });
  return {
    budget,
    close: () => {
      timer.cancel();
      flush();
    },
  };
}
