/** Turns a seed into a case: a role, a recipe and some variations. The seed fixes everything but the keys and the current date. */
import type { SecureContextOptions } from 'node:tls';
import { Random } from '../../chaos/random.js';
import { REVOKED_SERIAL, altNames, issue, keyOf } from './drafts.js';
import { RECIPES, ROLES, addIntermediate, chainOf, type Role } from './recipes.js';
import {
  DEFECTS,
  DIFFERENCES,
  FATAL_DEFECTS,
  NEAR_MISSES,
  ODDITIES,
  PUZZLES,
  type Variations,
} from './variations.js';

export interface Case {
  readonly label: string;
  readonly role: Role;
  readonly host: string;
  /** The options of the side that presents the chain. */
  readonly tls: SecureContextOptions;
  /** The CAs that the other side trusts, in PEM format. */
  readonly trusted: string;
  readonly hasOddityAndDefect: boolean;
  /** Whether we must accept the chain whatever etcd says. */
  readonly isListedDifference: boolean;
  /** Whether we must refuse the chain although etcd, which ignores its revocation list when it dials, may accept it. */
  readonly isRevokedPeer: boolean;
}

const MIXES: readonly (readonly [weight: number, ...groups: Variations[]])[] = [
  [1],
  [5, ODDITIES],
  [4, ODDITIES, ODDITIES],
  [4, DEFECTS],
  [9, ODDITIES, DEFECTS],
  [4, PUZZLES],
  [2, DIFFERENCES],
  [1, DIFFERENCES, FATAL_DEFECTS],
  [1, NEAR_MISSES],
];
const WEIGHTED = MIXES.flatMap(([weight, ...groups]) =>
  Array.from({ length: weight }, () => groups),
);

/** This oddity and this defect add up to a listed difference: a CA in the CA file without basic constraints. */
const TRUSTED_WITHOUT_CONSTRAINTS =
  'only the intermediate is trusted,intermediate without basic constraints';

export function caseOf(seed: number): Case {
  const random = new Random(seed);
  const role = random.pick(ROLES);
  const recipe = random.pick(Object.keys(RECIPES));
  const chain = chainOf(String(seed), role, recipe, random);
  for (let left = random.pick([0, 0, 1, 2]); left > 0; left -= 1) addIntermediate(chain);
  const groups = random.pick(WEIGHTED);
  const applied = groups.map((group) => {
    const [name, vary] = random.pick(Object.entries(group));
    vary(chain);
    return name;
  });
  const { leaf, names, host } = chain;
  if (names.length > 0) leaf.extensions['names'] = altNames(...names);
  // With TLS 1.2, OpenSSL cannot serve an elliptic key that lacks the usage digitalSignature.
  const maxVersion = leaf.keyType === 'rsa' && random.next() < 0.3 ? 'TLSv1.2' : 'TLSv1.3';
  return {
    label: `seed ${String(seed)}: ${[role, maxVersion, recipe, ...applied].join(', ')}`,
    role,
    host,
    tls: {
      cert: [leaf, ...chain.sent].map(issue).join(''),
      key: keyOf(leaf).privateKey.export({ type: 'pkcs8', format: 'pem' }),
      ca: [],
      // The test must be able to present weak certificates.
      ciphers: 'DEFAULT:@SECLEVEL=0',
      maxVersion,
    },
    trusted: chain.trusted.map(issue).join(''),
    hasOddityAndDefect: groups.includes(ODDITIES) && groups.includes(DEFECTS),
    isRevokedPeer:
      role === 'dialled peer' &&
      [leaf, ...chain.sent].some(({ serial }) => serial === REVOKED_SERIAL),
    isListedDifference:
      groups.at(-1) === DIFFERENCES || applied.join() === TRUSTED_WITHOUT_CONSTRAINTS,
  };
}
