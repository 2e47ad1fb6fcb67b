/** Keeps the async contexts (`AsyncLocalStorage`) of an application's callbacks apart. */
import { platform } from './platform.js';

/**
 * Returns a function that calls `callback` in the async context that is current now, and afterwards discards whatever the callback has entered.
 * Otherwise a handler that calls `enterWith(tenant)` would change the context of our own code, and the next handler would start with that tenant.
 */
export function withOwnContext<Parameters extends unknown[], Result>(
  callback: (...parameters: Parameters) => Result,
): (...parameters: Parameters) => Result {
  const context = platform.asyncContext();
  return (...parameters) => context.runInAsyncScope(() => callback(...parameters));
}

/** Calls `callback` now, and discards whatever async context it enters. */
export function inOwnContext<Result>(callback: () => Result): Result {
  return platform.asyncContext().runInAsyncScope(callback);
}
