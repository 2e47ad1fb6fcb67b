/**
 * Forwards a request that only the leader can serve. It retries, because leadership may move, until it gets a response
 * or the request times out.
 */
import type { Clock, Timer } from '@kv/base';
import type { MemberId } from '../ports/ids.js';
import type { PeerAnswer, PeerRequest } from '../ports/peer-transport.js';
import type { MemberContext } from './context.js';

/** The delay before the next attempt, when there is no leader or the leader did not respond. */
const RETRY_MS = 50;

export interface AskLeaderParts {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly self: MemberId;
  /** Returns the ID of the current leader, or 0n if this member knows of none. */
  readonly leaderId: () => MemberId;
  readonly call: (id: MemberId, request: PeerRequest) => Promise<PeerAnswer>;
}

export function askLeaderParts({ config, ports, storage, replica }: MemberContext): AskLeaderParts {
  return {
    clock: ports.clock,
    requestTimeoutMs: config.requestTimeoutMs,
    self: storage.identity.memberId,
    leaderId: () => replica.leadership.leaderId,
    call: (id, request) => ports.peers.call(id, request),
  };
}

export interface LeaderQuestion {
  readonly path: string;
  readonly body: Uint8Array;
  /** The client's auth token, which is forwarded to the leader. See `PeerRequest`. */
  readonly token?: string | undefined;
  /**
   * Whether carrying the request out twice does no harm. It is then sent to a new leader without waiting for the previous one, which may
   * be stalled or cut off. Other requests keep waiting, because only that response tells their outcome.
   */
  readonly isRepeatable?: boolean;
  /**
   * If this member is the leader, serves the request locally and returns a function that cancels it. Otherwise returns
   * undefined. If it loses the leadership later, it may call `askAgain` instead of responding.
   */
  readonly here: (askAgain: () => void) => (() => void) | undefined;
  /**
   * Handles the leader's response. If it returns false, or throws because the response is malformed, the request is
   * retried.
   */
  readonly heard: (answer: PeerAnswer) => boolean;
  /** Called before a retry. The leader may have carried out the request that it follows, or may still do so. */
  readonly unsettled?: () => void;
  readonly failed: (why: 'noLeader' | 'timedOut') => void;
}

/** Starts the request. Returns a function that cancels it, after which none of its callbacks is called. */
export function askLeader(parts: AskLeaderParts, question: LeaderQuestion): () => void {
  return new LeaderRequest(parts, question).begin();
}

class LeaderRequest {
  readonly #parts: AskLeaderParts;
  readonly #question: LeaderQuestion;
  readonly #deadlineMs: number;
  #stop: () => void = () => undefined;
  /** Takes back the forwarded request that has no response yet. The leader may be holding it in front of Raft. */
  #attempt: AbortController | undefined;
  #isDone = false;

  constructor(parts: AskLeaderParts, question: LeaderQuestion) {
    this.#parts = parts;
    this.#question = question;
    this.#deadlineMs = parts.clock.monotonicMs() + parts.requestTimeoutMs;
  }

  begin(): () => void {
    this.#ask();
    return () => {
      this.#isDone = true;
      this.#attempt?.abort();
      this.#stop();
    };
  }

  #ask(): void {
    if (this.#isDone) return;
    const stop = this.#question.here(() => {
      this.#retry();
    });
    if (stop !== undefined) {
      this.#stop = stop;
      return;
    }
    const { clock, self, leaderId } = this.#parts;
    const leader = leaderId();
    const leftMs = this.#deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) {
      this.#isDone = true;
      this.#question.failed(leader === 0n ? 'noLeader' : 'timedOut');
    } else if (leader === 0n || leader === self) this.#retry();
    else this.#forward(leader, leftMs);
  }

  #forward(leader: MemberId, timeoutMs: number): void {
    const { path, body, token, heard, isRepeatable = false } = this.#question;
    let isOver = false;
    // A request that does no harm when it is late keeps its connection for the next one.
    const attempt = isRepeatable ? undefined : new AbortController();
    this.#attempt = attempt;
    /** Ends this attempt, after which its response is ignored. */
    const askAgain = (): void => {
      if (isOver) return;
      isOver = true;
      this.#attempt?.abort();
      this.#stop();
      this.#question.unsettled?.();
      this.#retry();
    };
    if (isRepeatable) this.#whenReplaced(leader, askAgain);
    this.#parts
      .call(leader, {
        method: 'POST',
        path,
        body,
        timeoutMs,
        ...(attempt && { signal: attempt.signal }),
        ...(token === undefined ? {} : { token }),
      })
      .then((answer) => {
        if (this.#isDone || isOver) return;
        this.#attempt = undefined;
        this.#stop();
        if (heard(answer)) this.#isDone = true;
        else askAgain();
      })
      // The leader was unreachable or its response was malformed. Another member may be the leader by now.
      .catch(askAgain);
  }

  #whenReplaced(leader: MemberId, callback: () => void): void {
    this.#afterPause(() => {
      const current = this.#parts.leaderId();
      if (current === leader || current === 0n) this.#whenReplaced(leader, callback);
      else callback();
    });
  }

  #retry(): void {
    this.#afterPause(() => {
      this.#ask();
    });
  }

  #afterPause(callback: () => void): void {
    if (this.#isDone) return;
    const timer: Timer = this.#parts.clock.after(RETRY_MS, callback);
    this.#stop = () => {
      timer.cancel();
    };
  }
}
