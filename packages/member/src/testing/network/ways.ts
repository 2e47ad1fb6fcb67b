/**
 * The links between simulated processes. A delivery runs later, as an event of the receiving process, and only if the
 * link works.
 */
import { PeerError } from '../../ports/peer-errors.js';
import type { Actor } from '../time/actor.js';
import type { EventQueue } from '../time/event-queue.js';
import type { NetworkPolicy } from './policy.js';
import type { Host } from './site.js';

export interface Question<Answer> {
  readonly path: string;
  readonly timeoutMs: number;
  /** Handles the request in the receiving process. Returns undefined if that process is not listening. */
  readonly answer: () => Promise<Answer> | undefined;
}

export class Ways<H extends Host> {
  readonly events: EventQueue;
  readonly policy: NetworkPolicy<H>;

  constructor(events: EventQueue, policy: NetworkPolicy<H>) {
    this.events = events;
    this.policy = policy;
  }

  /**
   * Whether a request can reach `to` and its response can return: the process is running, and the link works in both
   * directions.
   */
  reaches(from: H, to: H): boolean {
    return !to.actor.hasEnded && this.policy.passes(from, to) && this.policy.passes(to, from);
  }

  /** Runs `arrive` in the receiving process after the network's delay plus `extraMs`. */
  carry(to: Actor, arrive: () => void, extraMs = 0): void {
    const delayMs = this.policy.delayMs() + extraMs;
    if (delayMs > 0) this.events.after(delayMs, to, arrive);
    else this.events.soon(to, arrive);
  }

  /**
   * Sends a request and resolves with the response. Rejects with a PeerError if the receiver is unreachable or does not
   * respond in time.
   */
  ask<Answer>(from: H, to: H | undefined, question: Question<Answer>): Promise<Answer> {
    const { path, timeoutMs, answer } = question;
    const unreachable = (why: string): PeerError => new PeerError('unreachable', `${path} ${why}`);
    return new Promise((resolve, reject) => {
      const timeout = this.events.after(timeoutMs, from.actor, () => {
        reject(unreachable(`took longer than ${timeoutMs} ms`));
      });
      const end = (finish: () => void): void => {
        this.carry(from.actor, () => {
          timeout.cancel();
          this.events.noteActivity();
          finish();
        });
      };
      const refuse = (error: PeerError): void => {
        end(() => {
          reject(error);
        });
      };
      if (to === undefined || !this.reaches(from, to)) {
        refuse(unreachable('is not reached'));
        return;
      }
      const answered = (result: Answer): void => {
        if (!this.reaches(from, to)) return;
        end(() => {
          resolve(result);
        });
      };
      const failed = (error: unknown): void => {
        // A process that exits while it handles a request sends no response, so the caller times out.
        if (to.actor.hasEnded) return;
        if (error instanceof PeerError) refuse(error);
        else this.policy.failed(error);
      };
      this.carry(to.actor, () => {
        if (!this.reaches(from, to)) return;
        this.events.noteActivity();
        (answer() ?? Promise.reject(unreachable('is not reached'))).then(answered, failed);
      });
    });
  }
}
