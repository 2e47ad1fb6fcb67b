/**
 * Listens to signals that thousands of calls share, such as the one that closes the client. Node walks the list of a signal's listeners to add or
 * remove one, so a listener for each call would make n concurrent calls cost n² steps.
 */

type Listener = (reason: unknown) => void;

const listenersOf = new WeakMap<AbortSignal, Set<Listener>>();

function notify(this: AbortSignal): void {
  const listeners = listenersOf.get(this) ?? [];
  for (const listener of listeners) listener(this.reason);
  listenersOf.delete(this);
}

/** Calls `listener` with the reason when the signal aborts, or at once if it has. */
export function onAbort(signal: AbortSignal | undefined, listener: Listener): void {
  if (signal === undefined) return;
  if (signal.aborted) {
    listener(signal.reason);
    return;
  }
  let listeners = listenersOf.get(signal);
  if (listeners === undefined) listenersOf.set(signal, (listeners = new Set()));
  if (listeners.size === 0) signal.addEventListener('abort', notify, { once: true });
  listeners.add(listener);
}

export function offAbort(signal: AbortSignal | undefined, listener: Listener): void {
  const listeners = signal && listenersOf.get(signal);
  if (listeners?.delete(listener) === true && listeners.size === 0)
    signal?.removeEventListener('abort', notify);
}
