/** Reads the HTTP headers of a write with an idempotency key. They have the same names as the gRPC metadata. */
import { IDEMPOTENCY_KEY, IDEMPOTENCY_RETRY, IDEMPOTENCY_SINCE } from '@kv/proto/idempotency';
import type { HttpRequest } from './exchange.js';

export const IDEMPOTENCY_HEADERS: readonly string[] = [
  IDEMPOTENCY_KEY,
  IDEMPOTENCY_SINCE,
  IDEMPOTENCY_RETRY,
];

/**
 * Returns the value of one of `IDEMPOTENCY_HEADERS`, and undefined for any other name. Clients that follow the IETF's draft for
 * `Idempotency-Key` put the value in double quotes, which are removed.
 */
export function idempotencyHeader({ headers }: HttpRequest, name: string): string | undefined {
  return IDEMPOTENCY_HEADERS.includes(name) ? headers[name]?.replace(/^"(.*)"$/, '$1') : undefined;
}
