/** Tests how a command learns that its terminal has closed. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { processIo } from './io.js';

it.each([
  ['', 1],
  ['1', 0],
])('with KV_NOHUP=%j, two SIGHUPs stop a command %i times and never kill it', (nohup, stops) => {
  const before = process.listeners('SIGHUP');
  vi.stubEnv('KV_NOHUP', nohup);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    for (const each of process.listeners('SIGHUP')) {
      if (!before.includes(each)) process.off('SIGHUP', each);
    }
  });
  const listener = vi.fn();
  processIo().onStop(['SIGHUP'], listener);
  const added = (): typeof before =>
    process.listeners('SIGHUP').filter((each) => !before.includes(each));
  for (let count = 0; count < 2; count++) {
    // Without a listener, the signal would terminate the process.
    expect(added()).not.toEqual([]);
    for (const each of added()) each('SIGHUP');
  }
  expect(listener).toHaveBeenCalledTimes(stops);
});
