/** Takes the place of `socket-remedies.ts` in bundles for browsers, which do not tell a page why DNS or TLS has failed. */
import type * as remedies from './socket-remedies.js';

export const SOCKET_REMEDIES: typeof remedies.SOCKET_REMEDIES = {};
