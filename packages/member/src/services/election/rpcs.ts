/**
 * Declares the methods of `v3electionpb.Election`. They call the KV, Lease and Watch services with the client's credentials. Those calls
 * are checked and audited with their keys, so these methods need no access check and no audit record of their own.
 */
import { electionService } from '@kv/proto';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { electionHandlers, type ElectionServiceParts } from './election-service.js';

export const ELECTION_SERVICE: DeclaredService<ElectionServiceParts> = declareService({
  methods: electionService,
  create: electionHandlers,
  rpcs: {
    campaign: {
      handler: (elections) => elections.campaign,
      access: 'nothing',
      admission: 'voters',
      work: 'write',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/election/campaign'],
      waitsForOtherCalls: true,
    },
    proclaim: {
      handler: (elections) => elections.proclaim,
      access: 'nothing',
      admission: 'voters',
      work: 'write',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/election/proclaim'],
    },
    leader: {
      handler: (elections) => elections.leader,
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/election/leader'],
    },
    observe: {
      handler: (elections) => elections.observe,
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/election/observe'],
    },
    resign: {
      handler: (elections) => elections.resign,
      access: 'nothing',
      admission: 'voters',
      work: 'write',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/election/resign'],
    },
  },
});
