/**
 * Collects settings for the log line `starting an etcd server`, under etcd's field names. The daemon adds the fields
 * that it can read from the configuration.
 */
import { formatDuration, type LogFields } from '@kv/base';
import type { FlagType } from './flags/flag-spec.js';
import type { NameOf } from './flags/table.js';
import type { Settings } from './settings.js';
import { parseRetention } from './validate.js';

type Named<T extends FlagType> = readonly NameOf<T>[];

const DURATIONS: Named<'duration'> = [
  'discovery-dial-timeout',
  'discovery-request-timeout',
  'discovery-keepalive-time',
  'discovery-keepalive-timeout',
];

export function startFields(settings: Settings): LogFields {
  const duration = (name: NameOf<'duration'>): string => formatDuration(settings.durationNs(name));
  const mode = settings.text('auto-compaction-mode');
  const found = parseRetention(mode, settings.text('auto-compaction-retention'));
  const retention = formatDuration(found.ok ? found.value : 0n);
  const endpoints = settings.list('discovery-endpoints');
  return Object.freeze({
    'corrupt-check-time-interval': duration('corrupt-check-time'),
    'compact-check-time-interval': duration('compact-hash-check-time'),
    'auto-compaction-mode': mode,
    'auto-compaction-retention': retention,
    'auto-compaction-interval': retention,
    'discovery-token': settings.text('discovery-token'),
    'discovery-endpoints': endpoints.join(','),
    ...Object.fromEntries(DURATIONS.map((name) => [name, duration(name)])),
    'discovery-insecure-transport': settings.isOn('discovery-insecure-transport'),
    'discovery-insecure-skip-tls-verify': settings.isOn('discovery-insecure-skip-tls-verify'),
    'discovery-cert': settings.text('discovery-cert'),
    'discovery-key': settings.text('discovery-key'),
    'discovery-cacert': settings.text('discovery-cacert'),
    'discovery-user': settings.text('discovery-user').replace(/:.*/s, ':***'),
    'downgrade-check-interval': duration('downgrade-check-time'),
  });
}
