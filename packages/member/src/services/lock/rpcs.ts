/**
 * Declares the methods of `v3lockpb.Lock`. They call the KV, Lease and Watch services with the client's credentials. Those calls are
 * checked and audited with their keys, so these methods need no access check and no audit record of their own.
 */
import { lockService } from '@kv/proto';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { lockHandlers, type LockServiceParts } from './lock-service.js';

export const LOCK_SERVICE: DeclaredService<LockServiceParts> = declareService({
  methods: lockService,
  create: lockHandlers,
  rpcs: {
    lock: {
      handler: (locks) => locks.lock,
      access: 'nothing',
      admission: 'voters',
      work: 'write',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/lock/lock'],
      waitsForOtherCalls: true,
    },
    unlock: {
      handler: (locks) => locks.unlock,
      access: 'nothing',
      admission: 'voters',
      work: 'write',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/lock/unlock'],
    },
  },
});
