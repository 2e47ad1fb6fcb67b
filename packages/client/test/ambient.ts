/** An `Ambient` for tests that give a recipe or a cache a fake store instead of a client. */
import { completed, pause, type Clock } from '../src/calls/clock.js';
import { Hooks } from '../src/calls/hooks.js';
import type { Ambient } from '../src/calls/wait.js';

export function ambientOf(clock: Clock, random: () => number = () => 0.5): Ambient {
  return {
    clock: completed(clock),
    random,
    hookRunner: new Hooks({}),
    isClosed: false,
    wasConnected: false,
    pause: (delayMs, signal = new AbortController().signal) => pause(delayMs, signal, clock),
    beginning: () => undefined,
    onFreshness: () => () => undefined,
    onClose: () => () => undefined,
    unlessUnreachable: (waiting) => waiting,
  };
}
