/** The page of `browser.release.test.ts`. It collects the client's shared suites and the tests that only concern browsers. */
import { cachesSuite } from '../../suite/caches.js';
import type { SuiteContext } from '../../suite/context.js';
import { leasesSuite } from '../../suite/leases.js';
import { rangesSuite } from '../../suite/ranges.js';
import { transactionsSuite } from '../../suite/transactions.js';
import { watchesSuite } from '../../suite/watches.js';
import { gatewaySuite } from './gateway.js';
import { tests } from './vitest.js';

export interface PageTests {
  /** Returns the names of the tests for the server of this name. */
  collect(server: string): string[];
  useServer(endpoint: string): void;
  /** Resolves with a description of the failure, if the test fails. */
  run(name: string): Promise<string | undefined>;
}

let endpoint = '';

const pageTests: PageTests = {
  collect: (server) => {
    const isEtcd = server === 'etcd';
    const options: object = { allowRepeatedWrites: isEtcd };
    const context: SuiteContext = { options, endpoint: () => endpoint };
    transactionsSuite(context);
    rangesSuite(context);
    watchesSuite(context);
    leasesSuite(context);
    cachesSuite(context);
    gatewaySuite(() => endpoint, isEtcd);
    return [...tests.keys()];
  },
  useServer: (started) => {
    endpoint = started;
  },
  run: async (name) => {
    const body = tests.get(name);
    if (body === undefined) return 'there is no such test';
    try {
      await body();
      return undefined;
    } catch (error) {
      return describeFailure(error);
    }
  },
};

function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const text = error.stack ?? error.message;
  return error.cause === undefined ? text : `${text}\ncaused by ${describeFailure(error.cause)}`;
}

Object.assign(globalThis, { pageTests });
