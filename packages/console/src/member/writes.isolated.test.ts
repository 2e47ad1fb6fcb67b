/** Goal: the message for a failed write says only what is known. Method: a store with a fixed result. */
import { KvError } from '@kv/client/browser';
import { expect, it, onTestFinished, vi } from 'vitest';
import { reasonText } from './problems.js';
import type { Session } from './session.js';
import { writeSteps } from './writes.js';

it('does not doubt a write that was too large to be sent', async () => {
  const message = 'trying to send message larger than max';
  const error = new KvError('unrecognized', message, { outcome: 'unknown' });
  const store = { write: () => Promise.resolve({ type: 'tooLarge', error }) };
  const session = { store, refresh: () => undefined } as unknown as Session;
  await expect(writeSteps(session, [])).rejects.toThrow(/^Trying[^.]*\. Nothing was written\.$/);
});

it.each([
  [null, 'The member did not respond.'],
  [{}, 'kvctl or the cluster did not respond.'],
])('blames the member for a lost connection only if it serves the page', (meta, text) => {
  vi.stubGlobal('document', { querySelector: () => meta });
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(reasonText(new KvError('connectionLost', 'closed', { outcome: 'unknown' }))).toBe(text);
});
