/** What a caller may say about one call or stream. */
import type { LargeResponseListener } from '@kv/rpc/client';

/** Options of one call. */
export interface CallSettings {
  /** Aborting rejects with the signal's reason, and cancels the call at the server. */
  readonly signal?: AbortSignal;
  /** Overrides the client's; Infinity for none. */
  readonly timeoutMs?: number;
  /** Ask this endpoint and no other. It need not be one of the client's. */
  readonly endpoint?: string;
  /** Sent along, as by a proxy that hands on the token of its caller. */
  readonly metadata?: CallMetadata;
  /**
   * Lets a proxy take a large response in parts. Once it has, the call is not repeated, and it resolves with what an empty message decodes to.
   */
  readonly onLargeResponse?: LargeResponseListener;
}

/** Pairs of a name and an ASCII value. Names are sent in lower case. */
export type CallMetadata = readonly (readonly [name: string, value: string])[];

export interface StreamSettings {
  readonly signal?: AbortSignal;
  /** Ask this endpoint and no other. It need not be one of the client's. */
  readonly endpoint?: string;
  /** The server ends the stream when its member has no leader. */
  readonly requireLeader?: boolean;
  readonly metadata?: CallMetadata;
}
