/** Goal: a streamed copy does not wait for a comparison that in turn waits for the compaction which that copy holds back. */
import { Readable } from 'node:stream';
import { toTerm } from '@kv/raft';
import { expect, it, vi } from 'vitest';
import { FakeClock } from '../../../testing/time/fake-clock.js';
import { StoreOffer } from './store-offer.js';

it.each([true, false])(
  'gives up an unconfirmed copy for a compaction only if it is streamed: %s',
  async (isStreamed) => {
    const clock = new FakeClock();
    const close = vi.fn(() => Promise.resolve());
    const image = { chunks: Readable.from([]), consistentIndex: { index: 5 }, isStreamed, close };
    const store = {
      compactRevision: 3,
      finishedCompactRevision: 3,
      exportImage: () => Promise.resolve(image),
    };
    const replica = { retention: { keepForRepair: () => undefined }, appliedIndex: { index: 5 } };
    const offer = new StoreOffer({ ports: { clock }, storage: { store }, replica } as never, {
      lacksAgreement: () => 'no comparison yet',
    });
    for (const compactRevision of [3, 3, 4]) {
      expect(close).not.toHaveBeenCalled();
      store.compactRevision = compactRevision;
      expect(offer.offerTo('ticket', toTerm(1)).type).toBe('waiting');
      await clock.settle();
    }
    expect(close).toHaveBeenCalledTimes(isStreamed ? 1 : 0);
  },
);
