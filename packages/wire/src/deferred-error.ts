/** Holds back an exception from the application's callback, so that it cannot interrupt a change of state halfway. */
export class DeferredError {
  #first: { readonly error: unknown } | undefined;

  /** Calls `callback`, and keeps what it throws unless an earlier exception is waiting. Returns false if it threw. */
  call<T>(callback: (argument: T) => void, argument: T): boolean {
    try {
      callback(argument);
      return true;
    } catch (error) {
      this.#first ??= { error };
      return false;
    }
  }

  /** Throws the waiting exception, once. */
  rethrow(): void {
    if (this.#first === undefined) return;
    const { error } = this.#first;
    this.#first = undefined;
    throw error;
  }
}
