/** Lets many short waits follow the signal of one connection. Node's `EventTarget` takes several microseconds to add and remove each listener. */
import { LinkedList, type Link } from '@kv/wire';

interface Wait {
  readonly callback: () => void;
  link: Link<Wait> | undefined;
}

const waitsOf = new WeakMap<AbortSignal, LinkedList<Wait>>();

/**
 * Makes {@link whenAborted} use one listener for all callbacks of this signal. That listener is never removed, and Node does not collect a
 * signal of `AbortSignal.any` that has one. So only the owner of the signal's controller may call this.
 */
export function shareAbortListener(signal: AbortSignal): void {
  const waits = new LinkedList<Wait>();
  waitsOf.set(signal, waits);
  signal.addEventListener('abort', () => {
    for (const { link, callback } of waits.values()) if (waits.remove(link)) callback();
  });
}

/** Calls back when the signal aborts, but not if it has already. The result ends the wait. */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  const waits = waitsOf.get(signal);
  if (waits === undefined) {
    signal.addEventListener('abort', callback, { once: true });
    return () => {
      signal.removeEventListener('abort', callback);
    };
  }
  const wait: Wait = { callback, link: undefined };
  wait.link = waits.add(wait);
  return () => {
    waits.remove(wait.link);
  };
}
