// Runs before each test file. Vitest compares byte arrays element by element, which takes seconds for a few megabytes.
import { Buffer } from 'node:buffer';
import { expect } from 'vitest';

/** Recognizes equal bytes of the same class, and leaves every other verdict to vitest. */
function areSameBytes(a, b) {
  const areAlike =
    a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor;
  return areAlike && Buffer.compare(a, b) === 0 ? true : undefined;
}

// Test files that share a process also share its testers.
const ADDED = Symbol.for('kv.test.compareBytes');
if (!(ADDED in globalThis)) expect.addEqualityTesters([areSameBytes]);
globalThis[ADDED] = true;
