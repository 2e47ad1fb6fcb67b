/** Prints what a starting member waits for. */
import type { Condition } from '../model/machine-report.js';
import type { Print } from './machine.js';

/** Every start lacks a leader and its connections for a moment. Before this time has passed, that is no news, and needs no advice. */
const QUIET_MS = 10_000;
const EVENTFUL_PHASES = ['joining', 'repairing', 'restoring'];

export class Progress {
  readonly #name: string;
  readonly #startMs: number;
  readonly #print: Print;
  readonly #printed = new Set<string>();

  constructor(name: string, startMs: number, print: Print) {
    this.#name = name;
    this.#startMs = startMs;
    this.#print = print;
  }

  report(condition: Condition, nowMs: number, isStuck: boolean = false): void {
    if (condition.state === 'ready' || condition.state === 'silent') return;
    const { reason, hint, phase = '' } = condition;
    const isOverdue = isStuck || nowMs - this.#startMs >= QUIET_MS;
    if (!isOverdue && !EVENTFUL_PHASES.includes(phase)) return;
    const line = `${this.#name}: ${reason}${isOverdue && hint !== undefined ? `; ${hint}` : ''}`;
    if (!this.#printed.has(line)) this.#print(line, { code: 'waiting', phase });
    this.#printed.add(line);
  }
}
