/**
 * One watch on a stream that carries many: what has come for it and was not read yet.
 *
 * While its reader stands still the stream goes on for the others. A lane that holds too much leaves it, and gets a stream of its own at once, from the
 * revision after the last that it holds: there the server waits for the reader, and compactions do not overtake what it has been promised.
 */
import type { WatchCreateRequest, WatchResponse } from '@kv/proto/watch';
import type { LinkSettings, WatchLink } from './link.js';
import { Fragments, nextRevision } from './position.js';

/** Most that waits for the reader, or one answer; bytes. */
const UNREAD_BYTES_MAX = 256 * 1024;
/** Of an event, beside key and value. */
const EVENT_BYTES = 100;

/** The stream that a lane is on. */
export interface LaneOwner {
  readonly call: object | undefined;
  requestProgress(lane: Lane): void;
  /** Its reader wants nothing more. */
  leave(lane: Lane): void;
}

export class Lane implements WatchLink {
  readonly request: WatchCreateRequest;
  readonly settings: LinkSettings;
  readonly #owner: LaneOwner;
  /** At the server. */
  watchId = 0n;
  /** The first revision that it lacks; 0 before it was created, for those to come. */
  next: bigint;
  /** The first revision that the server was asked for. */
  askedFrom = 0n;
  /** When the server had made the watch, by our clock and by its revision; undefined until then. */
  made: { readonly atMs: number; readonly revision: bigint } | undefined;
  readonly #fragments = new Fragments();
  readonly #unread: WatchResponse[] = [];
  #unreadBytes = 0;
  #end: { readonly error?: unknown } | undefined;
  #further: Promise<WatchLink> | undefined;
  #furtherLink: WatchLink | undefined;
  #wake: (() => void) | undefined;
  readonly #onAbort = (): void => {
    this.end(this.settings.signal?.reason);
    this.#owner.leave(this);
  };

  constructor(owner: LaneOwner, request: WatchCreateRequest, settings: LinkSettings) {
    this.#owner = owner;
    this.request = request;
    this.settings = settings;
    this.next = request.startRevision;
    settings.signal?.addEventListener('abort', this.#onAbort, { once: true });
  }

  get call(): object | undefined {
    return this.#furtherLink === undefined ? this.#owner.call : this.#furtherLink.call;
  }

  get isOver(): boolean {
    return this.#end !== undefined;
  }

  /** Too much waits for the reader. */
  get isFull(): boolean {
    return this.#unread.length > 1 && this.#unreadBytes > UNREAD_BYTES_MAX;
  }

  push(answer: WatchResponse): void {
    if (this.#end !== undefined) return;
    const whole = this.#fragments.take(answer);
    const news = whole === undefined ? undefined : newsSince(this.next, whole);
    if (news === undefined) return;
    this.next = nextRevision(this.next, news);
    this.#unread.push(news);
    this.#unreadBytes += sizeOf(news);
    this.#wakeUp();
  }

  /** Nothing more comes, but what waits is still read. Without an error the watch goes on elsewhere. */
  end(error?: unknown): void {
    if (this.#end !== undefined) return;
    this.#end = { error };
    this.settings.signal?.removeEventListener('abort', this.#onAbort);
    this.#wakeUp();
  }

  /** What follows comes from there. */
  goOn(further: Promise<WatchLink>): void {
    if (this.#end !== undefined) return;
    this.#further = further;
    further.then(
      (link) => {
        this.#furtherLink = link;
      },
      () => undefined, // Seen by the reader.
    );
    this.end();
  }

  requestProgress(): void {
    if (this.#further === undefined) this.#owner.requestProgress(this);
    else this.#furtherLink?.requestProgress();
  }

  cancel(): void {
    this.#unread.length = 0;
    this.#further?.then(
      (link) => {
        link.cancel();
      },
      () => undefined,
    );
    if (this.#end !== undefined) return;
    this.end();
    this.#owner.leave(this);
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, undefined> {
    for (;;) {
      const answer = this.#unread.shift();
      if (answer !== undefined) {
        this.#unreadBytes -= sizeOf(answer);
        yield answer;
      } else if (this.#end === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      } else if (this.#end.error !== undefined) {
        throw this.#end.error as Error;
      } else {
        if (this.#further !== undefined) yield* await this.#further;
        return;
      }
    }
  }
}

/** The answer without events from before `next`; undefined where they were all. */
function newsSince(next: bigint, answer: WatchResponse): WatchResponse | undefined {
  const isOld = (event: WatchResponse['events'][number] | undefined): boolean =>
    event?.kv !== undefined && event.kv.modRevision < next;
  if (!isOld(answer.events[0])) return answer;
  const events = answer.events.filter((event) => !isOld(event));
  return events.length === 0 ? undefined : { ...answer, events };
}

function sizeOf({ events }: WatchResponse): number {
  let bytes = 0;
  for (const { kv, prevKv } of events) {
    bytes += EVENT_BYTES + (kv?.key.length ?? 0) + (kv?.value.length ?? 0);
    bytes += prevKv?.value.length ?? 0;
  }
  return bytes;
}
