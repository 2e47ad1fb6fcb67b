/** The defects of the outcome simulation. Two are in the client library. */
import { KvError, RawClient } from '@kv/client/raw';
import { lockTakenByLateCleanup, type OutcomeDefect } from '../index.js';

/** Makes the client library report every error with this code as a refusal. */
function definite(name: string, code: KvError['code']): OutcomeDefect {
  const install = (): (() => void) => {
    const prototype: { call: RawClient['call'] } = RawClient.prototype;
    const { call } = prototype;
    prototype.call = function (this: RawClient, method, request, settings) {
      return call
        .bind(this)(method, request, settings)
        .catch((error: unknown) => {
          if (!(error instanceof KvError) || error.code !== code) throw error;
          throw new KvError(code, error.message, { outcome: 'definite', cause: error });
        });
    };
    return () => {
      prototype.call = call;
    };
  };
  return { name, install };
}

export const outcomeDefects: readonly OutcomeDefect[] = [
  lockTakenByLateCleanup,
  definite('no-space-is-definite', 'noSpace'),
  definite('deadline-is-definite', 'deadline'),
];
