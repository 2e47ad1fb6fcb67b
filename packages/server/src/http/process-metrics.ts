/**
 * Metrics about the process itself: runtime version, feature gates, file descriptors, address space and network
 * traffic.
 */
import { readFileSync, readdirSync } from 'node:fs';
import type { Metrics } from '@kv/base';
import { processLimit } from '@kv/base/files';
import { FEATURE_GATES } from '../config/feature-gates.js';

/** Returns the number of open file descriptors of this process, or 0 if /proc is not available. */
function descriptorsUsed(): number {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return 0;
  }
}

/** Returns the limit on open file descriptors, or undefined if there is no limit or /proc is not available. */
export function descriptorsMax(): number | undefined {
  const limit = processLimit('Max open files');
  return limit === Infinity ? undefined : limit;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Returns one counter from the text of /proc/net/netstat, or 0 if it is missing. The first `IpExt:` line names the
 * columns, and the second has the values.
 */
export function ipBytes(netstat: string, column: 'InOctets' | 'OutOctets'): number {
  const [names = '', values = ''] = netstat.split('\n').filter((line) => line.startsWith('IpExt:'));
  const at = names.split(' ').indexOf(column);
  return at < 0 ? 0 : Number(values.split(' ')[at] ?? 0);
}

/** The value that the Prometheus client for Go reports for an unlimited address space: the largest 64-bit number. */
const NO_LIMIT = 2 ** 64;

export function processMetrics(metrics: Metrics, gates: ReadonlyMap<string, boolean>): void {
  metrics
    .gauge(
      'etcd_server_go_version',
      'Always 1. The label gives the version of Node.js that runs the server.',
      ['server_go_version'],
    )
    .set(1, `node${process.versions.node}`);
  const enabled = metrics.gauge(
    'etcd_server_feature_enabled',
    'Whether each feature gate is enabled (1) or disabled (0).',
    ['name', 'stage'],
  );
  for (const [name, gate] of FEATURE_GATES) enabled.set(gates.get(name) ? 1 : 0, name, gate.stage);
  metrics.gaugeOf('os_fd_used', 'Number of open file descriptors.', descriptorsUsed);
  metrics.gaugeOf(
    'os_fd_limit',
    'Limit on the number of open file descriptors.',
    () => descriptorsMax() ?? 0,
  );
  metrics.gaugeOf(
    'process_virtual_memory_max_bytes',
    'Limit on the virtual memory of the process, in bytes.',
    () => Math.min(processLimit('Max address space') ?? 0, NO_LIMIT),
  );
  for (const [verb, column] of [
    ['receive', 'InOctets'],
    ['transmit', 'OutOctets'],
  ] as const) {
    const direction = verb === 'receive' ? 'received' : 'sent';
    const help = `Bytes of IP packets ${direction} in the network namespace of the process.`;
    metrics.counterOf(`process_network_${verb}_bytes_total`, help, () =>
      ipBytes(textOf('/proc/self/net/netstat'), column),
    );
  }
}
