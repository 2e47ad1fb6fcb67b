/**
 * A simulated process, such as a member or a client, which can be paused, resumed and killed.
 *
 * Everything that a process does starts in one of its events. Pausing therefore only has to defer its events, and
 * killing it only has to drop them: the objects of a dead process may still exist, but their code never runs again.
 */
export type ActorState = 'running' | 'paused' | 'ended';

/** Gives the events of a process a duration. */
export interface Thread {
  /** The total time that the thread has worked or stalled. */
  readonly busyMs: number;
  /** Returns the simulated time that the process's work has reached. */
  readTime(): number;
  /** Runs an event now or later, in the order of the calls. Both functions return whether any code of the process has run. */
  execute(event: () => boolean): boolean;
}

export class Actor {
  readonly name: string;
  /** Without a thread, the process's work takes no time. */
  readonly thread: Thread | undefined;
  #state: ActorState = 'running';
  #aside: (() => void)[] = [];

  constructor(name: string, thread?: Thread) {
    this.name = name;
    this.thread = thread;
  }

  get state(): ActorState {
    return this.#state;
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  /** Resumes the process, and reschedules its deferred events in their original order. */
  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    for (const goOn of this.#aside.splice(0)) goOn();
  }

  end(): void {
    this.#state = 'ended';
    this.#aside = [];
  }

  /** Defers an event that became due during a pause. `goOn` is called on resume and must schedule the event again. */
  putAside(goOn: () => void): void {
    this.#aside.push(goOn);
  }
}
