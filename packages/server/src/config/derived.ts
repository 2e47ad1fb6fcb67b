/** Computes the settings whose defaults depend on other settings, by the rules of etcd. */
import type { EtcdUrl } from '@kv/base';
import { initialClusterText } from '@kv/member';
import type { Settings } from './settings.js';

export interface Derived {
  readonly dataDir: string;
  /** Empty if a flag or variable sets `--listen-client-urls` but none sets `--advertise-client-urls`. Validation rejects that. */
  readonly advertiseClientUrls: readonly EtcdUrl[];
  /** The effective value of `--initial-cluster`. Empty if discovery will supply it, or with `--join`. */
  readonly initialCluster: string;
  /** True if the operator did not set `--initial-cluster`. */
  readonly initialClusterDefaulted: boolean;
}

/** `isFile` is true if the settings come from a configuration file, for which etcd has slightly different rules. */
export function derive(settings: Settings, isFile: boolean): Derived {
  const lacksAdvertised =
    !isFile && settings.given('listen-client-urls') && !settings.given('advertise-client-urls');
  return {
    dataDir: settings.text('data-dir') || `${settings.text('name')}.etcd`,
    advertiseClientUrls: lacksAdvertised ? [] : settings.urls('advertise-client-urls'),
    initialCluster: initialCluster(settings, isFile),
    initialClusterDefaulted: !settings.given('initial-cluster'),
  };
}

function initialCluster(settings: Settings, isFile: boolean): string {
  if (settings.given('initial-cluster')) return settings.text('initial-cluster');
  const usesDiscovery =
    (settings.written('discovery') ?? '') !== '' ||
    settings.text('discovery-srv') !== '' ||
    settings.list('discovery-endpoints').length > 0 ||
    (!isFile && settings.text('discovery-srv-name') !== '');
  if (usesDiscovery || settings.given('join')) return '';
  // etcd recomputes the default only if the name was changed. With the default name it keeps the default, even if the peer URLs differ.
  const name = settings.text('name');
  if (name === 'default') return settings.text('initial-cluster');
  const peerUrls = settings.urls('initial-advertise-peer-urls').map((url) => url.text);
  return initialClusterText(name, peerUrls);
}
