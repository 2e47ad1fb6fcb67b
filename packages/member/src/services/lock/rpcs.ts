/** Declares the methods of `v3lockpb.Lock`. */
import { lockService } from '@kv/proto';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { lockHandlers, type LockServiceParts } from './lock-service.js';

/**
 * The rules of the methods for locks and elections. They call the KV, Lease and Watch services with the client's credentials. Those calls
 * are checked and audited with their keys, so these methods need no access check and no audit record of their own.
 */
export const CALLS_OTHER_SERVICES = {
  access: 'nothing',
  admission: 'voters',
  audit: { record: 'refusals', subjects: 'none' },
} as const;

export const LOCK_SERVICE: DeclaredService<LockServiceParts> = declareService({
  methods: lockService,
  create: lockHandlers,
  rpcs: {
    lock: {
      handler: (locks) => locks.lock,
      ...CALLS_OTHER_SERVICES,
      work: 'write',
      routes: ['/v3/lock/lock'],
      waitsForOtherCalls: true,
    },
    unlock: {
      handler: (locks) => locks.unlock,
      ...CALLS_OTHER_SERVICES,
      work: 'write',
      routes: ['/v3/lock/unlock'],
    },
  },
});
