/** Creates the provider of authentication tokens that `--auth-token` selects. */
import type { Logger } from '@kv/base';
import type { SignedTokens } from '@kv/member';
import { openJsonWebTokens } from './json-web-tokens.js';
import type { TokenOptions } from './token-options.js';
import { rpcErrorOf } from './wire-error.js';

const noTokens: SignedTokens = {
  issue: () => Promise.reject(rpcErrorOf('authFailed')),
  verify: () => Promise.resolve(undefined),
};

/**
 * Returns the provider of signed tokens, or undefined for simple tokens, which the members keep in memory themselves.
 * Throws an `AuthTokenError`.
 */
export function openTokens(options: TokenOptions, logger: Logger): SignedTokens | undefined {
  switch (options.type) {
    case 'simple':
      logger.log('warn', 'simple token is not cryptographically signed');
      return undefined;
    case 'none':
      return noTokens;
    case 'jwt':
      if (options.unknown.length > 0) {
        logger.log('warn', 'unknown JWT options', { keys: options.unknown });
      }
      return openJsonWebTokens(options);
  }
}
