/**
 * Keeps one instance of classes whose instances live no longer than a request. When V8 shrinks the heap of an idle process it collects the
 * shape of each class that has no instance, and with it all optimized code that knows the shape: the next requests run cold.
 */

const specimens = new Map<unknown, object>();
let isCollecting = false;

/** For the end of a constructor. Does nothing outside of {@link collectSpecimens}. */
export function offerSpecimen(instance: object): void {
  if (isCollecting) specimens.set(instance.constructor, instance);
}

/**
 * Of each class, the last instance that is offered from now on stays alive, with all that it refers to: so let that be little. Returns
 * what ends that.
 */
export function collectSpecimens(): () => void {
  isCollecting = true;
  return () => {
    isCollecting = false;
  };
}
