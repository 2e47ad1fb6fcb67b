/** Declares the methods of `v3electionpb.Election`. */
import { electionService } from '@kv/proto';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { CALLS_OTHER_SERVICES } from '../lock/rpcs.js';
import { electionHandlers, type ElectionServiceParts } from './election-service.js';

export const ELECTION_SERVICE: DeclaredService<ElectionServiceParts> = declareService({
  methods: electionService,
  create: electionHandlers,
  rpcs: {
    campaign: {
      handler: (elections) => elections.campaign,
      ...CALLS_OTHER_SERVICES,
      work: 'write',
      routes: ['/v3/election/campaign'],
      waitsForOtherCalls: true,
    },
    proclaim: {
      handler: (elections) => elections.proclaim,
      ...CALLS_OTHER_SERVICES,
      work: 'write',
      routes: ['/v3/election/proclaim'],
    },
    leader: {
      handler: (elections) => elections.leader,
      ...CALLS_OTHER_SERVICES,
      work: 'short',
      routes: ['/v3/election/leader'],
    },
    observe: {
      handler: (elections) => elections.observe,
      ...CALLS_OTHER_SERVICES,
      work: 'short',
      routes: ['/v3/election/observe'],
      endsWhenAside: true,
    },
    resign: {
      handler: (elections) => elections.resign,
      ...CALLS_OTHER_SERVICES,
      work: 'write',
      routes: ['/v3/election/resign'],
    },
  },
});
