/**
 * Describes metric families as dashboards see them: names, types, labels and buckets. `docs/metrics.json` records the
 * families of etcd 3.7.1, and gives a reason for each that we do not export.
 */
import { readFileSync, writeFileSync } from 'node:fs';

export interface Family {
  readonly type: string;
  /** The family's label names, without the bucket label `le`. */
  readonly labels: readonly string[];
  /** The bucket bounds of a histogram, as printed. */
  readonly buckets?: string;
}

export interface EtcdFamily extends Family {
  /** The reason why our daemon does not export this family. */
  readonly absent?: string;
}

const path = new URL('../../docs/metrics.json', import.meta.url);

export const familiesOfEtcd: Readonly<Record<string, EtcdFamily>> = JSON.parse(
  readFileSync(path, 'utf8'),
) as Record<string, EtcdFamily>;

/**
 * Rewrites `docs/metrics.json` with the families that real etcd exports, keeping the reasons. Run `npm run format`
 * afterwards.
 */
export function record(found: ReadonlyMap<string, Family>): void {
  const all: Record<string, EtcdFamily> = { ...familiesOfEtcd };
  for (const [name, family] of found) {
    const absent = familiesOfEtcd[name]?.absent;
    all[name] = absent === undefined ? family : { ...family, absent };
  }
  const sorted = Object.entries(all).toSorted(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(path, JSON.stringify(Object.fromEntries(sorted), undefined, 2));
}

/** Parses the `/metrics` pages of several members into one set of families. */
export function familiesOf(texts: readonly string[]): ReadonlyMap<string, Family> {
  const families = new Map<string, Family>();
  for (const block of texts.flatMap((text) => text.split(/^(?=# HELP )/m))) {
    const [, name = '', type = ''] = /^# TYPE (\S+) (\S+)$/m.exec(block) ?? [];
    const lines = block.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
    const labels = new Set(lines.flatMap((line) => labelsOf(line)));
    const buckets = new Set(lines.flatMap((line) => /[{,]le="([^"]*)"/.exec(line)?.[1] ?? []));
    if (name === '' || lines.length === 0) continue;
    const sorted = [...labels].filter((label) => label !== 'le').toSorted();
    families.set(name, {
      type,
      labels: sorted,
      ...(buckets.size === 0 ? {} : { buckets: [...buckets].join(' ') }),
    });
  }
  return families;
}

const labelsOf = (line: string): readonly string[] =>
  Array.from(line.matchAll(/[{,](\w+)="/g), ([, label = '']) => label);

/** prom-client reads these from `/proc`. */
const ONLY_ON_LINUX = ['process_max_fds', 'process_open_fds', 'process_virtual_memory_bytes'];

/** Returns one line for each difference between our families and etcd's. */
export function differences(found: ReadonlyMap<string, Family>): readonly string[] {
  return Object.entries(familiesOfEtcd).flatMap(([name, { absent, ...expected }]) => {
    if (process.platform !== 'linux' && ONLY_ON_LINUX.includes(name)) return [];
    const family = found.get(name);
    if (family === undefined) {
      // A family with labels appears only after its first observation, so it may be missing.
      return absent !== undefined || expected.labels.length > 0 ? [] : [`${name} is missing`];
    }
    if (absent !== undefined) return [`${name} is shown, though it is said to be absent`];
    const [ours, theirs] = [JSON.stringify(family), JSON.stringify(expected)];
    return ours === theirs ? [] : [`${name}: ${ours}, in etcd ${theirs}`];
  });
}
