// Goal: a callback runs exactly if its wait has not ended, whether or not the signal's listener is shared.
import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { shareAbortListener, whenAborted } from './abort-callbacks.js';

it.each([false, true])('calls only the waits that have not ended (shared: %s)', (isShared) => {
  const controller = new AbortController();
  if (isShared) shareAbortListener(controller.signal);
  const called: string[] = [];
  const wait = (name: string, then?: () => void): (() => void) =>
    whenAborted(controller.signal, () => {
      called.push(name);
      then?.();
    });
  wait('ended before')();
  wait('first', () => {
    endDuringAbort();
  });
  const endDuringAbort = wait('ended during the abort');
  wait('last');
  expect(getEventListeners(controller.signal, 'abort')).toHaveLength(isShared ? 1 : 3);
  controller.abort();
  wait('too late');
  expect(called).toEqual(['first', 'last']);
});
