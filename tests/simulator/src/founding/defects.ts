/** Defects for the founding simulation. Each is a default of etcd. */
import type { MemberConfig } from '@kv/member';
import { forceGuard } from '@kv/member/internals';
import type { PlainDefect } from '../plain-cluster.js';
import { replaced } from '../sabotage.js';
import type { Check } from '../violation.js';

export interface FoundingDefect extends PlainDefect {
  readonly caughtBy: Check;
  readonly config?: Partial<MemberConfig>;
}

export const foundingDefects: readonly FoundingDefect[] = [
  {
    name: 'majority-founds',
    caughtBy: 'durability',
    config: { strictFounding: false },
    install: () => () => undefined,
  },
  {
    name: 'forced-at-every-start',
    // The healthy majority is evicted.
    caughtBy: 'member-ended',
    install: () =>
      replaced(forceGuard, 'acts', () => (config) => Promise.resolve(config.forceNewCluster)),
  },
];
