/** What a soak measures after each round. It reads /proc, and so needs Linux. */
import { readFileSync, readdirSync } from 'node:fs';
import { eventually, type Member } from '@kv/harness';

/** By how much each measure may rise during the second half of a run. Sizes are in MiB. */
export const ALLOWANCES = {
  heap: 2,
  buffers: 4,
  resident: 12,
  helpers: 4,
  store: 4,
  descriptors: 6,
  threads: 3,
  files: 6,
  series: 20,
  'backup files': 30,
} as const;

export type Measure = keyof typeof ALLOWANCES;
/** These level off only after some minutes, so the short form does not judge them. */
export const SLOW_TO_SETTLE: readonly string[] = ['resident', 'helpers', 'backup files'];
export type Sample = Partial<Record<Measure, number>>;

export const filesBelow = (folder: string): number =>
  readdirSync(folder, { recursive: true }).length;

export async function seriesOf({ clientUrl }: Member): Promise<readonly string[]> {
  const response = await fetch(`${clientUrl}/metrics`, { signal: AbortSignal.timeout(30_000) });
  if (!response.ok) throw new Error(`/metrics has status ${response.status}`);
  return (await response.text()).match(/^\w.*/gm) ?? [];
}

/** Adds up the series that begin with `prefix`. */
export const sumOf = (series: readonly string[], prefix: string): number =>
  series
    .filter((line) => line.startsWith(prefix))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);

/** Returns the member's process and its helpers. */
function processesOf(pid: number): readonly string[] {
  return [
    String(pid),
    ...(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []),
  ];
}

function statusOf(pid: string, field: string): number {
  return Number(
    new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0,
  );
}

export async function measure(member: Member): Promise<Sample> {
  const daemon = member.process;
  daemon.stdout = '';
  process.kill(daemon.pid, 'SIGUSR2');
  // A file or a helper may vanish while it is counted.
  return eventually(async () => {
    const memory = JSON.parse(daemon.stdout) as Sample;
    const series = await seriesOf(member);
    const total = (of: (pid: string) => number): number =>
      processesOf(daemon.pid).reduce((sum, pid) => sum + of(pid), 0);
    const residentOf = (pid: string): number => statusOf(pid, 'RssAnon') / 1024;
    return {
      ...memory,
      resident: total(residentOf),
      helpers: total((pid) => (pid === String(daemon.pid) ? 0 : residentOf(pid))),
      store: sumOf(series, 'etcd_mvcc_db_total_size_in_bytes') / 2 ** 20,
      descriptors: total((pid) => readdirSync(`/proc/${pid}/fd`).length),
      threads: total((pid) => statusOf(pid, 'Threads')),
      files: filesBelow(member.dataDir),
      // A histogram counts without its buckets, or the first occurrence of a rare event would exceed the allowance.
      series: series.filter((line) => !line.includes('_bucket{')).length,
    };
  });
}
