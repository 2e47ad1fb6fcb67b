// Ctrl+C reaches this process and the program that it is running. The program stops, and this process lives on to report where it stands.
import { setImmediate } from 'node:timers/promises';

let hasSignal = false;

export function catchInterruptions() {
  process.on('SIGINT', () => (hasSignal = true));
}

export async function isInterrupted() {
  // The steps run programs synchronously, and Node delivers a signal only when the event loop polls, which it does between two immediates.
  await setImmediate();
  await setImmediate();
  return hasSignal;
}

/** Call this before an action that must not follow a Ctrl+C. */
export async function throwIfInterrupted() {
  if (await isInterrupted()) throw new Error('Interrupted.');
}
