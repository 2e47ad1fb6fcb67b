/**
 * The interface of a transport: connections that carry gRPC calls as encoded messages.
 *
 * A transport must keep this contract; `testing/call-contract.ts` tests the part that concerns calls.
 *
 * 1. A channel opens no socket before it is first needed, and leaves none open after `close`.
 * 2. `whenReady` keeps trying, with backoff, until it succeeds, the signal aborts or the channel closes.
 * 3. Calls are made only on a ready channel. After any later failure, the request may have been sent.
 * 4. A call that fails rejects with `StatusError`. One whose signal aborts rejects with the signal's reason, and is
 *    cancelled at the server.
 * 5. The messages of a stream arrive in order. While the caller does not read them, the transport stops reading from
 *    the peer.
 */

/** Where a member listens for clients. */
export interface Endpoint {
  /** The endpoint as the caller wrote it. */
  readonly text: string;
  /** Whether the connection is encrypted. */
  readonly secure: boolean;
  readonly address: TcpAddress | UnixAddress;
  /** The `:authority` of requests, and the name that a certificate must have unless options say otherwise. */
  readonly authority: string;
}
/** A host name or IP address, and a port. */
export interface TcpAddress {
  readonly kind: 'tcp';
  readonly host: string;
  readonly port: number;
}
/** The path of a Unix socket. */
export interface UnixAddress {
  readonly kind: 'unix';
  readonly path: string;
}

/** TLS settings. Certificates and keys are in PEM format, as text or bytes. */
export interface TlsOptions {
  /** The certificates of the CAs to trust. By default the system's CAs are trusted. */
  readonly ca?: Uint8Array | string;
  /** The client certificate, for a server that requires one. */
  readonly cert?: Uint8Array | string;
  /** The private key of `cert`. */
  readonly key?: Uint8Array | string;
  /** The name that the server's certificate must have. Default: the endpoint's host. */
  readonly serverName?: string;
  /** If true, any server certificate is accepted. Use it only in tests. Default false. */
  readonly insecureSkipVerify?: boolean;
}

/** The options with which the client creates a channel. */
export interface ChannelOptions {
  readonly tls: TlsOptions;
  /** The idle time before a ping while calls are open, and the time limit for its response, in milliseconds. */
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  /** Returns a number in [0, 1), which adds jitter to the delays between attempts. Default `Math.random`. */
  readonly random?: () => number;
  /**
   * Whether the process may exit while this channel connects. The owner must then keep it alive for callers that wait.
   * Default false.
   */
  readonly isBackground?: boolean;
  /** Whether to connect even to a member that has stepped aside, in order to examine it. A transport may ignore it. Default false. */
  readonly isOperator?: boolean;
  /** The maximum size of a message from the server, in bytes. */
  readonly receiveBytesMax: number;
  /** Called when the connection's state changes, and with `failed` after each unsuccessful attempt to connect. */
  readonly onState?: (state: ChannelState) => void;
}

/** A change in the state of a channel, as `ChannelOptions.onState` receives it. */
export type ChannelState =
  | { readonly kind: 'connected' }
  | { readonly kind: 'disconnected'; readonly error: Error }
  | { readonly kind: 'failed'; readonly error: Error };

/** Carries a client's requests. It creates one channel for each endpoint. */
export interface Transport {
  /** Creates the channel for one endpoint, without connecting yet. */
  channel(endpoint: Endpoint, options: ChannelOptions): Channel;
}

/** The options that the client passes to a channel with each call. */
export interface CallOptions {
  /**
   * The request metadata, with lower-case names and ASCII values. The transport must not modify it, because calls may
   * share one list.
   */
  readonly metadata: readonly (readonly [name: string, value: string])[];
  readonly signal: AbortSignal;
  /** Sent to the server as `grpc-timeout`. On the client's side, only the signal ends the call. */
  readonly timeoutMs?: number;
  /** The transport sets this if the signal has ended a call of which nothing was sent. */
  neverSent?: boolean;
  /** For unary calls. A transport may ignore it, and then delivers the response whole. */
  onLargeResponse?: LargeResponseListener;
  /**
   * For streams of this package's transports. The stream yields the bytes of each message as they arrive, and then an empty array that
   * marks the end of the message. Unread parts fill the window, so a message of any size needs little memory.
   */
  readonly inParts?: boolean;
}

/**
 * Called when a response of at least 256 KiB begins to arrive. If it returns undefined, the response is collected as usual. If it returns a
 * function, that function gets all bytes of the message in order, and the call resolves with an empty array. The function returns false to
 * stop the server until `resume` is called; up to 1 MiB that is already on its way still arrives. If either throws, the call fails.
 */
export type LargeResponseListener = (
  byteLength: number,
  resume: () => void,
) => ((part: Uint8Array) => boolean) | undefined;

/** A connection to one endpoint, which is re-established when it breaks. */
export interface Channel {
  readonly endpoint: Endpoint;
  readonly isReady: boolean;
  /**
   * Why the last attempt to connect has failed, as a `ConnectionError` if possible. It is undefined while the channel
   * is ready, and before the first attempt.
   */
  readonly lastError: Error | undefined;
  /** What an attempt to connect is still waiting for, if that explains a timeout better than the endpoint does. */
  readonly delay?: string | undefined;
  /** Changes whenever bytes arrive, so that a large message on a slow link is not taken for silence. */
  readonly heardCount?: number;
  /** Connects if necessary, and resolves when the channel is ready. Rejects if the signal aborts or it is closed. */
  whenReady(signal: AbortSignal): Promise<void>;
  /** If `whenReady` is pausing between two attempts, makes the next one now. An attempt that is under way is left alone. */
  skipBackoff?(): void;
  /**
   * Opens another connection, because the member behind this one has failed a call. It may lead to another member, by another address of the
   * host or through a load balancer. The channel stays ready, and reports `connected` when new calls begin to use the new connection. Open
   * calls stay where they are. The caller must limit how often it asks for this.
   */
  reconnect?(): void;
  /**
   * Makes a unary call. The caller must not modify `request` afterwards. The response belongs to the caller, and may be
   * a view of the receive buffer.
   */
  unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  /** Opens a stream. `method` is a path such as `/etcdserverpb.Watch/Watch`. */
  stream(method: string, options: CallOptions): StreamCall;
  /** Ends every call with a `StatusError` of code cancelled. */
  close(): void;
}

/** An open stream with one reader. Read it to its end or call `cancel` to free it. */
export interface StreamCall extends AsyncIterable<Uint8Array> {
  send(message: Uint8Array): void;
  /** Tells the server that no more messages follow. */
  finish(): void;
  cancel(): void;
}
