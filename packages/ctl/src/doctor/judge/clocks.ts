/** Compares the members' clocks with each other, and with the observer's. */
import { everyResponder, type Cluster } from './cluster.js';
import type { ClockOffset } from './facts.js';
import type { Notes } from './finding.js';
import { durationText } from './text.js';

/** The difference at which the members themselves log a warning. */
const DRIFT_MS_MAX = 1000;

type Clock = ClockOffset & { readonly label: string };

const OBSERVER: ClockOffset = { minMs: 0, maxMs: 0 };

/** Only the distance between the two intervals is certain, so a slow response cannot look like drift. */
const differ = (a: ClockOffset, b: ClockOffset): boolean =>
  Math.max(a.minMs - b.maxMs, b.minMs - a.maxMs) > DRIFT_MS_MAX;

export function checkClocks(cluster: Cluster, notes: Notes): void {
  const clocks: Clock[] = [];
  for (const { label, endpoint } of everyResponder(cluster, notes)) {
    const { value: now, failure } = endpoint.now.clock;
    if (failure !== undefined) {
      notes.gap(`the time of ${label} is unavailable: ${failure.reason}`);
      continue;
    }
    // A busy server can send a cached date, so both samples must show the drift.
    const before = endpoint.before.clock.value ?? now;
    const minMs = Math.min(before.minMs, now.minMs);
    clocks.push({ label, minMs, maxMs: Math.max(before.maxMs, now.maxMs) });
  }
  if (clocks.some((a) => clocks.some((b) => differ(a, b)))) {
    notes.find({
      id: 'clock-drift',
      summary: 'The clocks of the members differ by more than a second.',
      evidence: clocks.map(offsetText),
      advice:
        'Synchronize the clocks, for example with `timedatectl set-ntp true` on each machine. Certificates, tokens and restores by time depend on them.',
    });
  } else if (clocks.length > 0 && clocks.every((clock) => differ(clock, OBSERVER))) {
    notes.find({
      id: 'local-clock-drift',
      summary: "This machine's clock differs from the cluster's.",
      evidence: clocks.map(offsetText),
      advice: 'Synchronize the clock that is wrong, for example with `timedatectl set-ntp true`.',
    });
  }
}

function offsetText({ label, minMs, maxMs }: Clock): string {
  if (minMs > 0) return `${label} is at least ${durationText(minMs)} ahead of this machine`;
  if (maxMs < 0) return `${label} is at least ${durationText(-maxMs)} behind this machine`;
  return `${label} agrees with this machine`;
}
