/** Checks the quotas by prefix, and names the tenants whose history threatens the quota of the whole store. */
import { bytesText } from '@kv/base/sizes';
import { shellWord } from '@kv/base/shell';
import { stateOf, type Cluster } from './cluster.js';
import type { EndpointFacts, PrefixQuota } from './facts.js';
import type { Notes } from './finding.js';
import { counted, usageText } from './text.js';

const USE_FRACTION_MAX = 0.9;
/** History is measured only in a store that uses this part of its quota, because that takes long. */
const STORE_FRACTION_MIN = 0.5;
/** The history of one tenant is a threat if it takes this part of the store's quota. */
const HISTORY_FRACTION_MAX = 0.2;
const LISTED_MAX = 10;

/** Whether this member has quotas by prefix, and a store that is so full that their history matters. */
export function needsHistory({ now }: EndpointFacts): boolean {
  const { inUseBytes = 0, quotaBytes = 0 } = stateOf(now) ?? {};
  const hasQuotas = now.metrics.value?.prefixQuotas !== undefined;
  return hasQuotas && quotaBytes > 0 && inUseBytes >= STORE_FRACTION_MIN * quotaBytes;
}

export function checkPrefixQuotas(cluster: Cluster, notes: Notes): void {
  // Quotas are replicated, so the member that has applied most speaks for all.
  const [quotas = []] = cluster.responders
    .toSorted((a, b) => b.state.appliedIndex - a.state.appliedIndex)
    .flatMap(({ endpoint }) => endpoint.now.metrics.value ?? [])
    .map(({ prefixQuotas }) => prefixQuotas);
  const full = quotas
    .filter((quota) => shareOf(quota) >= USE_FRACTION_MAX)
    .sort((a, b) => shareOf(b) - shareOf(a));
  if (full.length > 0) {
    notes.find({
      id: 'prefix-quota-nearly-full',
      summary:
        'A prefix has reached its quota or is near it. At the quota, its new keys are refused.',
      evidence: shortened(full.map(useText)),
      advice:
        'Have its tenant delete keys; `kvctl top PREFIX` shows which take the space. If it needs them all, raise its limit with `kvctl quota set`. Other prefixes are not affected.',
    });
  }
  checkHistory(cluster, notes);
}

function checkHistory({ responders }: Cluster, notes: Notes): void {
  const member = responders.find(({ endpoint }) => endpoint.quotaHistory !== undefined);
  const history = member?.endpoint.quotaHistory;
  if (history?.failure !== undefined) {
    notes.gap(`the history of the quotas could not be measured: ${history.failure.reason}`);
  } else if (history === undefined && responders.some(({ endpoint }) => needsHistory(endpoint))) {
    notes.gap('the history of the quotas was not measured');
  }
  const quotaBytes = member?.state.quotaBytes ?? 0;
  const large = (history?.value ?? []).filter(
    ({ bytes }) => bytes >= HISTORY_FRACTION_MAX * quotaBytes,
  );
  // A quota that encloses another includes its history. The inner one is the tenant to name.
  const tenants = large
    .filter(({ prefix }) => !large.some((b) => b.prefix !== prefix && b.prefix.startsWith(prefix)))
    .sort((a, b) => b.bytes - a.bytes);
  const [worst] = tenants;
  if (worst === undefined) return;
  // A prefix with an escape cannot be typed as it is shown.
  const word = worst.prefix.includes('%') ? 'PREFIX' : shellWord(worst.prefix);
  notes.find({
    id: 'prefix-history-large',
    summary: `The history of the prefix ${worst.prefix} threatens the quota of the whole store.`,
    evidence: tenants.map(
      ({ prefix, bytes }) =>
        `old versions below ${prefix} take ${usageText(bytes, quotaBytes)} of the store's quota`,
    ),
    advice: `Slow its writes with \`kvctl quota set ${word} --bytes-per-second=RATE\`. Choose the rate so that what it writes through all members between two compactions stays below ${bytesText(HISTORY_FRACTION_MAX * quotaBytes)}. The next compaction frees the space.`,
  });
}

function shareOf({ usedBytes, maxBytes, usedKeys, maxKeys }: PrefixQuota): number {
  return Math.max(maxBytes > 0 ? usedBytes / maxBytes : 0, maxKeys > 0 ? usedKeys / maxKeys : 0);
}

function useText(quota: PrefixQuota): string {
  const { prefix, usedBytes, maxBytes, usedKeys, maxKeys } = quota;
  const isByKeys = maxKeys > 0 && usedKeys / maxKeys === shareOf(quota);
  return `${prefix} has ${isByKeys ? `${usedKeys} of ${counted(maxKeys, 'key')}` : usageText(usedBytes, maxBytes)}`;
}

function shortened(lines: readonly string[]): readonly string[] {
  if (lines.length <= LISTED_MAX) return lines;
  const rest = `${lines.length - LISTED_MAX} more are near their quota, as \`kvctl quota list\` shows`;
  return [...lines.slice(0, LISTED_MAX), rest];
}
