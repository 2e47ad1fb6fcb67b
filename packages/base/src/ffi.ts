/** Loads `node:ffi`, through which our programs call the few functions of the C library that Node does not offer. */
import type * as Ffi from 'node:ffi';

/**
 * Rejects if this Node does not have the module. Node's warning about experimental modules is suppressed, because every
 * caller also works without the module.
 */
export async function importFfi(): Promise<typeof Ffi> {
  const before = Object.getOwnPropertyDescriptor(process, 'emitWarning') ?? {};
  process.emitWarning = () => undefined;
  try {
    return await import('node:ffi');
  } finally {
    Object.defineProperty(process, 'emitWarning', before);
  }
}
