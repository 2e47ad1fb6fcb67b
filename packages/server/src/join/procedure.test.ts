/** What a joining member tells its operator while no member responds. `model.test.ts` checks the procedure itself. */
import { silentLogger } from '@kv/base';
import { expect, it } from 'vitest';
import { CallError } from './ports.js';
import { joinAsLearner } from './procedure.js';

it('names the way out when the cluster has been silent for 20 seconds', async () => {
  const end = new Error('the test has seen enough');
  const hints = new Map<number, string | undefined>();
  let nowMs = 0;
  const unexpected = (): Promise<never> => Promise.reject(new Error('unexpected call'));
  const joining = joinAsLearner(
    { name: 'm2', peerUrls: ['http://m2:2380'], maxLearners: 1, addresses: ['http://m1:2379'] },
    {
      cluster: {
        list: () => Promise.reject(nowMs > 20_000 ? end : new CallError('unknown', 'no response')),
        addLearner: unexpected,
        promote: unexpected,
        remove: unexpected,
      },
      peers: { reachSelf: () => Promise.resolve(), reachCluster: unexpected },
      records: {
        path: 'join.json',
        read: () => Promise.resolve(undefined),
        write: unexpected,
        remove: unexpected,
      },
      clock: {
        monotonicMs: () => nowMs,
        after(_, run) {
          nowMs += 10_000;
          run();
          return { cancel: () => undefined };
        },
      },
      logger: silentLogger,
      report: ({ hint }) => hints.set(nowMs, hint),
    },
  );
  await expect(joining).rejects.toBe(end);
  expect([...hints]).toEqual([
    [0, undefined],
    [10_000, undefined],
    [20_000, expect.stringContaining('"Recover from a lost quorum"')],
  ]);
});
