/** Declares the methods of `kv.admin.v1.History`, a service that etcd does not have. */
import { historyService } from '@kv/proto/history';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { HistoryService, keyOf, type HistoryServiceParts } from './history-service.js';

export const HISTORY_SERVICE: DeclaredService<HistoryServiceParts> = declareService({
  methods: historyService,
  create: (parts: HistoryServiceParts) => new HistoryService(parts),
  rpcs: {
    changes: {
      handler: (history) => history.changes,
      access: 'valid',
      admission: 'voters',
      work: 'short',
      audit: {
        record: 'refusals',
        subjects: (request) => ({
          ranges: [{ type: 'single', key: keyOf(historyService.changes.request.decode(request)) }],
          names: [],
        }),
      },
      routes: ['/v3/_kv/history/changes'],
      examinesMember: true,
    },
    revisionAt: {
      handler: (history) => history.revisionAt,
      access: 'user',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/history/revision'],
      examinesMember: true,
    },
  },
});
