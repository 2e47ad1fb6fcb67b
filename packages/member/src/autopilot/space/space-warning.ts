/** Warns in the log and in metrics before the store reaches its quota, and names the prefixes that grow. It changes nothing. */
import { formatDuration, humanBytes } from '@kv/base';
import type { Scheduler } from '@kv/load';
import type { Steps } from '@kv/mvcc';
import type { MemberContext } from '../../context/context.js';
import { MEMBER_ITSELF } from '../../pipeline/fairness/assemble.js';
import { isReplaced } from '../../pipeline/status.js';
import { DEFAULT_GROUPING } from '../../pipeline/traffic/grouping.js';
import { measureSpace } from '../../services/top/space.js';
import { Forecast, type Outlook, type SizeSample } from './forecast.js';

const SAMPLE_MS = 1000;
const PREFIXES_LOGGED = 5;

export class SpaceWarning {
  readonly #context: MemberContext;
  readonly #scheduler: Scheduler;
  readonly #forecast: Forecast;
  #outlook: Outlook | undefined;
  #sampledAtMs = -Infinity;
  #isScanning = false;

  constructor(context: MemberContext, scheduler: Scheduler) {
    this.#context = context;
    this.#scheduler = scheduler;
    this.#forecast = new Forecast(context.quota.limitBytes);
    const { metrics } = context.ports;
    metrics.gaugeOf(
      'kv_server_quota_forecast_seconds',
      'Time until the store reaches its quota if it keeps growing as it does; -1 if it is not growing.',
      () => {
        const fullInMs = this.#outlook?.fullInMs ?? Infinity;
        return fullInMs === Infinity ? -1 : Math.round(fullInMs / 1000);
      },
    );
    metrics.gaugeOf(
      'kv_server_quota_warning',
      'Whether the store is near its quota or will reach it soon (1) or not (0).',
      () => Number(this.#outlook?.isWarning ?? false),
    );
  }

  tick(nowMs: number): void {
    const { quota, storage } = this.#context;
    if (quota.limitBytes === Infinity || nowMs - this.#sampledAtMs < SAMPLE_MS) return;
    this.#sampledAtMs = nowMs;
    const { store } = storage;
    const sample = { atMs: nowMs, usedBytes: store.size().inUseBytes, revision: store.revision };
    this.#forecast.quotaBytes = quota.limitBytes;
    this.#outlook = this.#forecast.observe(sample);
    if (!this.#outlook.isNews || this.#isScanning) return;
    this.#isScanning = true;
    this.#run(this.#warn(sample, this.#outlook));
  }

  /** The scan covers only the versions that were written while the growth was measured. */
  *#warn(now: SizeSample, { fullInMs, since }: Outlook): Steps<void> {
    const { config, ports, quota, storage } = this.#context;
    const everything = { seesKeys: () => true };
    const space = yield* measureSpace(storage.store, DEFAULT_GROUPING, everything, since.revision);
    const growing = space.prefixes.rows
      .map(({ name, counts }) => ({ name, ...counts, sum: counts.bytes + counts.historyBytes }))
      .sort((a, b) => b.sum - a.sum)
      .slice(0, PREFIXES_LOGGED)
      .map(
        ({ name, sum, historyBytes }) =>
          `${escaped(name)} +${humanBytes(sum)} (${humanBytes(historyBytes)} history)`,
      );
    ports.logger.log('warn', 'the store is approaching its quota', {
      'used-bytes': now.usedBytes,
      'quota-bytes': quota.limitBytes,
      'full-in': fullInMs === Infinity ? 'not growing' : secondsText(fullInMs),
      'growing-prefixes': growing,
      'measured-over': secondsText(now.atMs - since.atMs),
      hint:
        config.keepHistory !== true
          ? 'near the quota, the oldest history is compacted, but none within --autopilot-protected-history; if the keys or the newer history do not fit, delete keys or raise --quota-backend-bytes'
          : 'compact history, delete keys, or raise --quota-backend-bytes; `kvctl top` shows the space of each prefix',
    });
  }

  #run(steps: Steps<void>): void {
    this.#scheduler.step(MEMBER_ITSELF, () => {
      if (this.#context.signal.aborted) return;
      try {
        if (steps.next().done === true) this.#isScanning = false;
        else this.#run(steps);
      } catch (error) {
        // Unless a snapshot merely replaced the store, the member must stop, because it cannot read its data.
        this.#isScanning = false;
        if (!isReplaced(error)) this.#context.fail(error);
      }
    });
  }
}

const secondsText = (ms: number): string =>
  formatDuration(BigInt(Math.round(ms / 1000)) * 1_000_000_000n);

/** A key may hold any byte, and a log is read on terminals. */
function escaped(prefix: string): string {
  if (prefix === '') return '(no prefix)';
  const code = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return prefix.replace(/[^!-~]|\\/g, code);
}
