/** Starts a garbage collection without a flag of V8, so that a member inside an application can do so too. */

/** Allocating a buffer of this size makes V8 start an incremental full collection. */
const PROVOKING_BYTES = 256 * 1024 * 1024;

/**
 * Makes V8 start an incremental full collection. The buffer is released without being touched, so it never becomes
 * resident.
 */
export function provokeCollection(): void {
  try {
    new ArrayBuffer(PROVOKING_BYTES).transfer(0);
  } catch {
    // The allocation can fail if the address space is limited. V8 then collects on its own schedule.
  }
}
