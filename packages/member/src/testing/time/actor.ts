/**
 * A simulated process, such as a member or a client, which can be paused, resumed and killed.
 *
 * Everything that a process does starts in one of its events. Pausing therefore only has to defer its events, and
 * killing it only has to drop them: the objects of a dead process may still exist, but their code never runs again.
 */
export type ActorState = 'running' | 'paused' | 'ended';

export class Actor {
  readonly name: string;
  #state: ActorState = 'running';
  #aside: (() => void)[] = [];

  constructor(name: string) {
    this.name = name;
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
