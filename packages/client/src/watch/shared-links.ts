/** Spreads a client's watches over a few shared streams, which go to different members if there are several. */
import type { WatchCreateRequest } from '@kv/proto/watch';
import type { RawClient } from '../calls/raw.js';
import { openLink, type LinkSettings, type OpenLink, type WatchLink } from './link.js';
import { SharedStream } from './shared-stream.js';

/** The maximum number of watches on one stream. */
const WATCHES_MAX = 1_000;
/** This many streams are opened before any gets a second watch, if there are that many endpoints. */
const SPREAD_MAX = 3;
/**
 * The time limit for the response to a create request. It doubles from the first value to the last while no response
 * arrives.
 */
const PATIENCE_FIRST_MS = 1_000;
const PATIENCE_LAST_MS = 16_000;

class SharedLinks {
  readonly #raw: RawClient;
  /** The streams with and without `requireLeader`. */
  readonly #streams = new Map<boolean, Set<SharedStream>>([
    [true, new Set()],
    [false, new Set()],
  ]);
  /** Whether the server accepts watch IDs that the client chooses, which sharing a stream requires. */
  #isPossible = true;
  #patienceMs = PATIENCE_FIRST_MS;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  open(request: WatchCreateRequest, settings: LinkSettings): WatchLink | Promise<WatchLink> {
    if (!this.#isPossible) return openLink(this.#raw, request, settings);
    return this.#streamFor(settings.requireLeader === true).add(request, settings);
  }

  #streamFor(requireLeader: boolean): SharedStream {
    const streams = this.#streams.get(requireLeader) ?? new Set();
    let emptiest: SharedStream | undefined;
    for (const stream of streams)
      if (stream.watchCount < (emptiest?.watchCount ?? WATCHES_MAX)) emptiest = stream;
    const spread = Math.min(SPREAD_MAX, this.#raw.endpoints.length);
    if (emptiest !== undefined && streams.size >= spread) return emptiest;
    const stream = new SharedStream({
      raw: this.#raw,
      requireLeader,
      openLink: (request, settings) => openLink(this.#raw, request, settings),
      onOwnIds: () => {
        this.#isPossible = false;
      },
      patienceMs: () => this.#patienceMs,
      onPatience: (wasAnswered) => {
        const longerMs = Math.min(PATIENCE_LAST_MS, 2 * this.#patienceMs);
        this.#patienceMs = wasAnswered ? PATIENCE_FIRST_MS : longerMs;
      },
      onClosed: (closed) => {
        streams.delete(closed);
      },
    });
    streams.add(stream);
    return stream;
  }
}

const linksOf = new WeakMap<RawClient, SharedLinks>();

/** Returns the function that places a watch on one of this client's shared streams. */
export function sharedLinks(raw: RawClient): OpenLink {
  const links = linksOf.get(raw) ?? new SharedLinks(raw);
  linksOf.set(raw, links);
  return (request, settings) => links.open(request, settings);
}
