/** Snapshots, leadership, versions and checks. */
import type { Invocation } from '../runner.js';
import { call, FORMATS, PRINTING } from './words.js';

const snapshots: readonly Invocation[] = [
  call('snapshot'),
  call('snapshot save'),
  call('snapshot save a b'),
  call('snapshot save {dir}/image.db'),
  call('snapshot save {dir}/image.db -w table'),
  call('snapshot save {dir}/image.db -w xml'),
  call('snapshot save {dir}/none/image.db'),
  call('snapshot save {dir}'),
  call('snapshot save {dir}/x.db --endpoints {dead}'),
  call('snapshot save {dir}/x.db --endpoints= ', { bare: true }),
  call('snapshot save {dir}/x.db --endpoints {dead} --command-timeout=300ms', { bare: true }),
];

const leadership: readonly Invocation[] = [
  call('move-leader'),
  call('move-leader xyz'),
  call('move-leader 1 2'),
  call('move-leader 1'),
  call('move-leader 1 --endpoints={dead} --command-timeout=300ms', { bare: true }),
  call('move-leader 1 --endpoints=', { bare: true }),
];

/** The member follows the target in its own time. */
const VERSIONS = [/3\.[67]/g];
const downgrades: readonly Invocation[] = [
  ...['downgrade', 'downgrade bogus'].map((words) => call(words)),
  ...['validate', 'enable'].flatMap((verb) => [
    call(`downgrade ${verb}`),
    call(`downgrade ${verb} 3.6 3.5`),
    call(`downgrade ${verb} ''`),
    call(`downgrade ${verb} 3.5`),
    call(`downgrade ${verb} x`),
  ]),
  call('downgrade cancel'),
  ...FORMATS.map((format) => call(`downgrade validate 3.6 -w ${format}`)),
  ...PRINTING.flatMap((format) => [
    call(`downgrade enable 3.6 -w ${format}`, { masks: VERSIONS, clusterVersion: '3.7.0' }),
    call(`downgrade cancel -w ${format}`, { masks: VERSIONS }),
  ]),
];

const checks: readonly Invocation[] = [
  call('check'),
  call('check perf --load huge'),
  call('check datascale --load S'),
  call('put foo bar'),
  call('check perf --prefix foo'),
  call('check datascale --prefix foo'),
  call('check perf --auto-compact=maybe'),
];

export const cluster: readonly Invocation[] = [
  ...snapshots,
  ...leadership,
  ...downgrades,
  ...checks,
];
