/**
 * The checker of the outcome simulation. Each write has an effect that no other write has, and is named after it, so the ledger can compare
 * what the client reported for a write with what the members applied, in whichever order the two happen.
 */
import { valueOf, type RequestResult } from '@kv/mvcc';
import { idIn } from '../retries/ledger.js';
import { promised } from '../violation.js';
import type { Report } from './client.js';
import type { OutcomeCounts } from './counts.js';

export const LOCK_NAME = 'lock';

export const effects = {
  put: (id: string): string => `the put of ${id}`,
  deletion: (key: string): string => `the deletion of ${key}`,
  grant: (lease: bigint): string => `the grant of lease ${lease}`,
  revocation: (lease: bigint): string => `the revocation of lease ${lease}`,
} as const;

export class Ledger {
  readonly #nowMs: () => number;
  readonly #reports = new Map<string, Report & { readonly atMs: number }>();
  /** When each effect was first applied. The time is undefined for leases, whose effects are read from the final state. */
  readonly #applied = new Map<string, number | undefined>();
  /** The keys in the lock's wait queue at `#revision`, in order of creation. */
  readonly #queue = new Set<string>();
  #revision = 0;
  #holder: string | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Records the changes that a member has applied. Other members, and this one after a crash, apply the same ones again. */
  applied(changes: readonly RequestResult[]): void {
    for (const { revision, events } of changes) {
      if (revision <= this.#revision || events.length === 0) continue;
      this.#revision = revision;
      for (const { type, kv } of events) {
        if (!kv.key.startsWith(`${LOCK_NAME}/`)) {
          const effect = type === 'put' ? effects.put(idIn(valueOf(kv))) : effects.deletion(kv.key);
          this.#takeEffect(effect, this.#nowMs());
        } else if (type === 'put') this.#queue.add(kv.key);
        else this.#queue.delete(kv.key);
      }
    }
  }

  reported(effect: string, report: Report): void {
    this.#reports.set(effect, { ...report, atMs: this.#nowMs() });
    this.#compare(effect);
  }

  /** Records that a client was told that its key holds the lock. */
  acquired(key: string): void {
    promised(this.#holder === undefined, 'linearizability', () => {
      return `the lock has a second holder: ${key} gets it while ${this.#holder ?? ''} holds it`;
    });
    this.#holder = key;
    this.#checkHolder();
  }

  /** Records that the holder is about to send its first request to release the lock. */
  releases(): void {
    this.#checkHolder();
    this.#holder = undefined;
  }

  /** Call this when no request is on its way any more. `leases` are those that exist, of all that writers have `asked` for. */
  finish(asked: readonly bigint[], leases: ReadonlySet<bigint>, counts: OutcomeCounts): void {
    for (const lease of asked) {
      // A writer revokes only a lease whose grant was acknowledged, and no lease expires.
      const isRevoked = !leases.has(lease) && this.#reports.has(effects.revocation(lease));
      if (isRevoked) this.#takeEffect(effects.revocation(lease), undefined);
      if (isRevoked || leases.has(lease)) this.#takeEffect(effects.grant(lease), undefined);
    }
    for (const [effect, { outcome, code, atMs }] of this.#reports) {
      const isApplied = this.#applied.has(effect);
      promised(isApplied || outcome !== 'acknowledged', 'durability', () => {
        return `${effect} was acknowledged, but not applied`;
      });
      counts[outcome]++;
      if (code === 'noSpace') counts.noSpace++;
      if (outcome !== 'unknown' || !isApplied) continue;
      counts.unknownApplied++;
      if (code === 'noSpace') counts.noSpaceApplied++;
      const laterMs = (this.#applied.get(effect) ?? atMs) - atMs;
      if (laterMs > 0) counts.appliedAfterError++;
      if (laterMs >= 1_000) counts.appliedSecondsLater++;
    }
  }

  #takeEffect(effect: string, atMs: number | undefined): void {
    promised(!this.#applied.has(effect), 'exactly-once', () => `${effect} is applied twice`);
    this.#applied.set(effect, atMs);
    this.#compare(effect);
  }

  #compare(effect: string): void {
    const report = this.#reports.get(effect);
    promised(report?.outcome !== 'definite' || !this.#applied.has(effect), 'definite-error', () => {
      return `${effect} is applied, but failed with ${report?.code ?? ''} and the outcome definite`;
    });
  }

  #checkHolder(): void {
    const [first = 'no key'] = this.#queue;
    promised(first === this.#holder, 'linearizability', () => {
      return `${this.#holder ?? ''} holds the lock, but at revision ${this.#revision} ${first} is first in its queue`;
    });
  }
}
