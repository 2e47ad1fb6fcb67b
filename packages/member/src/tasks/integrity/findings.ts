/**
 * The current finding about each member, which is logged when it appears and exported as a metric while it lasts. A member that has stopped
 * serves no metrics, so its peers keep what it last reported.
 */
import { hexOf, type Gauge, type Logger, type Metrics } from '@kv/base';
import type { MemberId } from '../../ports/ids.js';
import { FINDING_TEXTS, remedyFor, type Finding } from './finding.js';

export class Findings {
  readonly #self: MemberId;
  readonly #logger: Logger;
  readonly #isRepaired: boolean;
  readonly #gauge: Gauge;
  readonly #findings = new Map<MemberId, Finding>();

  /** `isRepaired` says that the member runs with `--autopilot`. */
  constructor(self: MemberId, logger: Logger, metrics: Metrics, isRepaired = false) {
    this.#isRepaired = isRepaired;
    this.#self = self;
    this.#logger = logger;
    this.#gauge = metrics.gauge(
      'kv_integrity_finding',
      'Damage that this member has found in itself, or that a peer has reported of itself. The value is 1 while the finding lasts.',
      ['server_id', 'kind'],
    );
    // The series exist from the start, so that monitoring can tell a healthy member from one that does not check.
    for (const kind of Object.keys(FINDING_TEXTS)) this.#gauge.set(0, hexOf(self), kind);
  }

  get isAny(): boolean {
    return this.#findings.size > 0;
  }

  get own(): Finding | undefined {
    return this.of(this.#self);
  }

  of(id: MemberId): Finding | undefined {
    return this.#findings.get(id);
  }

  add(id: MemberId, finding: Finding): void {
    const before = this.of(id);
    this.#findings.set(id, finding);
    if (before?.kind === finding.kind) return;
    if (before !== undefined) this.#gauge.set(0, hexOf(id), before.kind);
    this.#gauge.set(1, hexOf(id), finding.kind);
    const { problem } = FINDING_TEXTS[finding.kind];
    this.#logger.log('error', `${id === this.#self ? 'this member' : 'a peer'} ${problem}`, {
      'member-id': id,
      finding: finding.kind,
      evidence: finding.evidence,
      hint: remedyFor(finding.kind, this.#isRepaired),
    });
  }

  clear(id: MemberId): void {
    const finding = this.of(id);
    if (finding === undefined) return;
    this.#findings.delete(id);
    this.#gauge.set(0, hexOf(id), finding.kind);
    this.#logger.log('info', 'a finding no longer applies', {
      'member-id': id,
      finding: finding.kind,
    });
  }

  /** Clears the findings about the peers that have left the cluster. */
  keepOnly(isMember: (id: MemberId) => boolean): void {
    for (const id of this.#findings.keys()) if (id !== this.#self && !isMember(id)) this.clear(id);
  }
}
