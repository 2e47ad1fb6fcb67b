/**
 * The hooks that decide how the in-memory network delays, loses or damages messages. By default it delivers everything
 * at once.
 */
import type { Message, MsgSnap } from '@kv/raft';
import type { MemberId } from '../../ports/ids.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { PeerAnswer, PeerRequest } from '../../ports/peer-transport.js';
import { askMember } from '../ask-member.js';
import type { Host, Site } from './site.js';

export interface NetworkPolicy<H extends Host> {
  /** Whether messages can currently pass from `from` to `to`. The opposite direction may differ. */
  passes(from: H, to: H): boolean;
  /** The simulated time since which the link between two hosts has worked in both directions. */
  joinedMs(a: H, b: H): number;
  /** The delay of the next delivery other than a Raft message. With 0, it arrives in the next event-loop iteration. */
  delayMs(): number;
  /**
   * The arrival times of a Raft message: none if it is lost, several if it is duplicated. A time up to `nowMs` means
   * the next event-loop iteration.
   */
  arrivals(from: Site<H>, to: Site<H>, message: Message, nowMs: number): readonly number[];
  /** How much longer a snapshot takes to arrive than a message. */
  readonly snapshotMs: number;
  /** Returns the body of a snapshot as the receiver gets it, which lets a policy damage it. */
  received(message: MsgSnap, body: Buffer): Buffer;
  /** Whether `from` has an address for the member `id`. */
  knows(from: Site<H>, id: MemberId): boolean;
  /**
   * Returns the member that listens at the address which `from` has for `id`. If the address is stale, this may be a
   * different member.
   */
  find(from: Site<H>, id: MemberId, sites: ReadonlyMap<MemberId, Site<H>>): Site<H> | undefined;
  /** Called when a member's list of peers changes. */
  setPeers(site: Site<H>, peers: readonly MemberRecord[]): void;
  /** Whether a removed member is notified of its removal when it sends a message. The notification makes it exit. */
  readonly tellsRemoved: boolean;
  /** Called when a Raft message has arrived at `to`. */
  heard(to: Site<H>, from: Site<H>, bytes: Uint8Array): void;
  /**
   * Handles a peer HTTP request at `to`. Returns undefined if that member is not open. A rejection with a PeerError is
   * passed to the caller.
   */
  answer(to: Site<H>, request: PeerRequest): Promise<PeerAnswer> | undefined;
  /** Called when a process that is still running throws an unexpected error while it handles a request. */
  failed(error: unknown): void;
}

const NEXT_TURN: readonly number[] = [0];

export function calmPolicy<H extends Host>(): NetworkPolicy<H> {
  return {
    passes: () => true,
    joinedMs: () => 0,
    delayMs: () => 0,
    arrivals: () => NEXT_TURN,
    snapshotMs: 0,
    received: (_message, body) => body,
    knows: () => true,
    find: (_from, id, sites) => sites.get(id),
    setPeers: () => undefined,
    tellsRemoved: false,
    heard: () => undefined,
    answer: ({ host: { member } }, request) => member && askMember(member, request),
    failed: (error) => {
      throw error;
    },
  };
}
