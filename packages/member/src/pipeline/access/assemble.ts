/** Builds the parts that identify callers and check their permissions. */
import type { MemberContext } from '../../context/context.js';
import { Access } from './access.js';
import { Identities } from './identities.js';
import { KeyAccess } from './key-access.js';
import { ProposalRenewal } from './renewed-proposal.js';
import { SimpleTokens } from './simple-tokens.js';
import { signedTokens, type Tokens } from './tokens.js';
import { UnconfirmedLogins } from './unconfirmed-logins.js';

export interface AuthParts {
  readonly access: Access;
  readonly keyAccess: KeyAccess;
  readonly renewal: ProposalRenewal;
  /** The token provider in use: signed tokens (JWT) if the member has a signer, otherwise `simpleTokens`. */
  readonly tokens: Tokens;
  readonly simpleTokens: SimpleTokens;
}

/** The default lifetime of a simple token, which is the same as in etcd. */
const TOKEN_TTL_MS = 300_000;

export function assembleAuth({
  config,
  ports,
  state,
  replica,
  follower,
}: MemberContext): AuthParts {
  const { clock, random, budget, signedTokens: signer } = ports;
  const { auth } = state;
  const ttlMs = config.authTokenTtlMs ?? TOKEN_TTL_MS;
  const simpleTokens = new SimpleTokens({
    clock,
    random,
    budget,
    appliedIndex: replica.appliedIndex,
    auth,
    ttlMs,
    waitMs: config.requestTimeoutMs,
  });
  const tokens = signer === undefined ? simpleTokens : signedTokens(signer, clock);
  const unconfirmed = new UnconfirmedLogins({ auth, clock, random, ttlMs });
  const clientCertAuth = config.clientCertAuth ?? false;
  const identities = new Identities({
    auth,
    tokens: unconfirmed.besides(tokens),
    clientCertAuth,
    budget,
    owners: follower.owners,
  });
  return {
    access: new Access(state, identities, unconfirmed, budget),
    keyAccess: new KeyAccess(state, identities),
    renewal: new ProposalRenewal(identities, replica.proposer),
    tokens,
    simpleTokens,
  };
}
