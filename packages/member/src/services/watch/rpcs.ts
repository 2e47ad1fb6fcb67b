/** Declares the only method of `etcdserverpb.Watch`. */
import { watchService } from '@kv/proto';
import type { StreamHandler } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import type { WatchAccess } from '../../pipeline/access/watch-access.js';
import type { WatchEngine } from '../../tasks/watches/watch-engine.js';
import { resumesWatch } from './resuming-clients.js';
import { watchHandler } from './watch-service.js';

interface Dependencies extends MemberContext {
  readonly watch: WatchEngine;
  readonly watchAccess: WatchAccess;
  readonly traffic: Traffic;
}

function create(parts: Dependencies): StreamHandler {
  const { config, ports, headers } = parts;
  return watchHandler({
    engine: parts.watch,
    headers,
    access: parts.watchAccess,
    traffic: parts.traffic,
    clock: ports.clock,
    random: ports.random,
    metrics: ports.metrics,
    budget: ports.budget,
    progressIntervalMs: config.watchProgressNotifyIntervalMs,
  });
}

export const WATCH_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: watchService,
  create,
  rpcs: {
    watch: {
      handler: (handler) => handler,
      // The handler checks each watcher itself. It reports a refusal on the stream, which stays open.
      access: 'noted',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/watch'],
      endsWhenAside: resumesWatch,
    },
  },
});
