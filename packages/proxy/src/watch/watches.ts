/** The watches of a proxy: callers of the same identity share a link to the members. */
import type { Metrics } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import type { RawClient } from '@kv/client/raw';
import type { StreamHandler } from '@kv/rpc';
import { callerMetadata } from '../upstream.js';
import { ClientStream } from './client-stream.js';
import { Link, type WatchTranslation } from './link.js';

export function sharedWatches(
  client: RawClient,
  translation: WatchTranslation,
  metrics: Metrics,
  budget: MemoryBudget,
): StreamHandler {
  const links = new Map<string, Link>();
  let sharedBefore = 0;
  const sum = (value: (link: Link) => number): number =>
    Array.from(links.values(), value).reduce((all, one) => all + one, 0);
  metrics.gaugeOf(
    'etcd_grpc_proxy_watchers_coalescing_total',
    'Total number of current watchers coalescing',
    () => sum((link) => link.sharingCount),
  );
  metrics.counterOf(
    'etcd_grpc_proxy_events_coalescing_total',
    'Total number of events coalescing',
    () => sharedBefore + sum((link) => link.sharedAnswers),
  );
  return (call) => {
    const metadata = callerMetadata(call.metadata);
    const identity = JSON.stringify(metadata);
    const linkOf = (): Link => {
      const known = links.get(identity);
      if (known !== undefined) return known;
      const link = new Link({
        client,
        metadata,
        translation,
        onIdle: () => {
          sharedBefore += link.sharedAnswers;
          links.delete(identity);
        },
      });
      links.set(identity, link);
      return link;
    };
    new ClientStream(call, linkOf, budget);
  };
}
