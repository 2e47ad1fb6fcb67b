/**
 * The low-level client, which calls any method by its descriptor and with protobuf messages.
 *
 * It handles connections, deadlines, tokens, retries and the mapping of errors. `Client` builds its convenient methods
 * on top of it.
 */
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from '@kv/proto';
import type { AuthenticateRequest, AuthenticateResponse } from '@kv/proto/auth';
import type { ChannelState, Endpoint } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { onAbort } from './abort-listeners.js';
import { Beginnings } from './beginnings.js';
import { Caller, callOptions, metadataOf, type Call } from './caller.js';
import { pause, type Clock } from './clock.js';
import { CallScope, ClientClosing, DeadlineReached } from './deadline.js';
import { parseEndpoint } from './endpoint.js';
import {
  changed,
  describeUnconnected,
  fromStatus,
  KvError,
  withOutcome,
  type ErrorReason,
  type NeededPermission,
} from './errors.js';
import { Farewells, type Farewell } from './farewells.js';
import { EarlyWarning, FirstContact } from './first-contact.js';
import type { Freshness } from './freshness.js';
import { LATE_MS } from './health/judge.js';
import { Hooks } from './hooks.js';
import { checkMetadata } from './metadata.js';
import { decoded, decodedStream, type ClientStream } from './message-stream.js';
import {
  checkOptions,
  checkTimeout,
  type AuthOptions,
  type CheckedOptions,
  type ClientOptions,
} from './options.js';
import { inOwnContext } from './own-context.js';
import { Pool, type Lent } from './pool.js';
import { isOfLearner, isRead, isResumable } from './retry.js';
import type { CallMetadata, RawCallSettings, StreamSettings } from './settings.js';
import { TokenSource, isRenewable } from './token.js';
import { unlessAborted, WaitScope, type Unfulfilled } from './wait.js';

export type { ClientStream, MessageStream } from './message-stream.js';
export type { CallMetadata, CallSettings, RawCallSettings, StreamSettings } from './settings.js';

/** The parts of a client that watches and lease renewals need in order to reopen their streams. */
export type StreamClient = Pick<
  RawClient,
  'clock' | 'isClosed' | 'pause' | 'random' | 'renewAfter' | 'stream'
>;

/**
 * The low-level client, which calls any method by its descriptor and with protobuf messages. It handles connections,
 * deadlines, tokens and retries. Use `client.raw`, or `RawClient.open` from `@kv/client/raw`.
 */
export class RawClient implements AsyncDisposable {
  readonly #options: CheckedOptions;
  readonly #pool: Pool;
  readonly #closing = new AbortController();
  /** Aborts the last requests that are sent while the client closes. */
  readonly #ending = new AbortController();
  readonly #farewells = new Farewells();
  readonly #beginnings = new Beginnings();
  /** @internal */
  readonly firstContact: FirstContact = new FirstContact();
  /**
   * Called when a connection is lost, or an attempt to connect fails.
   *
   * @internal
   */
  onConnectionProblem?: () => void;
  #earlyWarning: EarlyWarning | undefined;
  #isProbing = false;
  #closed: Promise<void> | undefined;
  readonly #token: TokenSource;
  /** @internal */
  readonly hookRunner: Hooks;
  readonly #caller: Caller;
  /**
   * The token with which each stream was opened. Many streams may be refused for the same old token, and one renewal
   * must serve them all.
   */
  readonly #streamTokens = new WeakMap<object, string | undefined>();

  /**
   * Checks the options and creates a client. The client does not connect until its first request.
   *
   * @throws `KvError` with the code `config` for an invalid option, or `TypeError` for a value of the wrong type.
   */
  static open(options: ClientOptions): Promise<RawClient> {
    return new Promise((resolve) => {
      resolve(new RawClient(checkOptions(options)));
    });
  }

  private constructor(options: CheckedOptions) {
    this.#options = options;
    this.hookRunner = new Hooks(options.hooks);
    // Every call listens to this signal. With a listener that stays, a lone call does not have to add and remove Node's event listener.
    onAbort(this.#closing.signal, () => undefined);
    const channel = {
      tls: options.tls,
      keepAliveMs: options.keepAliveMs,
      keepAliveTimeoutMs: options.keepAliveTimeoutMs,
      receiveBytesMax: options.responseBytesMax,
      random: options.random,
    };
    const { transport, clock, random, waitForReady } = options;
    const onConnection = (endpoint: Endpoint, state: ChannelState): void => {
      const error = state.kind === 'connected' ? undefined : state.error;
      const info = { endpoint: endpoint.text, state: state.kind, error };
      this.#caller.connectionChanged(endpoint);
      this.hookRunner.connection(info);
      if (error !== undefined) this.onConnectionProblem?.();
      this.firstContact.note(info, clock.monotonicMs(), this.#pool.isAwaited);
    };
    const onFirstWait = (): void => this.#earlyWarning?.waiting();
    this.#pool = new Pool(
      { transport, channel, clock, random, waitForReady, onConnection, onFirstWait },
      options.endpoints,
    );
    this.#token = new TokenSource(
      options.auth,
      options.token,
      (auth, signal, endpoint) => this.#authenticate(auth, signal, endpoint),
      this.#closing.signal,
      options.clock,
    );
    this.#caller = new Caller(options, this.#pool, this.#token, this.hookRunner);
    if (options.hooks.onFreshness === undefined) return;
    // The first change comes with the first response, so a client that is never used does not connect.
    this.#pool.monitor.freshness.onChange((freshness) => {
      this.#keepProbing();
      this.hookRunner.freshness(freshness);
    });
  }

  /**
   * Makes the client report a missing first connection after the time limit of a call. Tools that print their own hints do not ask for this.
   *
   * @internal
   */
  warnEarly(): void {
    const pool = this.#pool;
    this.#earlyWarning = new EarlyWarning(this.timeoutMs, () => {
      if (!pool.isAwaited || pool.wasUsed) return;
      const { problems } = pool;
      this.firstContact.report(
        problems.length > 0
          ? describeUnconnected(problems)
          : `${this.endpoints.join(', ')}: no response`,
      );
    });
  }

  /** The clock that every part of this client uses. */
  get clock(): Required<Clock> {
    return this.#options.clock;
  }

  /** Returns a random number in [0, 1), from the option `random`. */
  random(): number {
    return this.#options.random();
  }

  /** Whether endpoints without a scheme are encrypted. */
  get hasTls(): boolean {
    return this.#options.hasTls;
  }

  /** The time limit of a call that does not set its own, in milliseconds. Infinity means no limit. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  /** The interval between updates of the endpoints, in milliseconds. Infinity means never. */
  get syncIntervalMs(): number {
    return this.#options.syncIntervalMs;
  }

  /** Whether the client has ever been connected. */
  get wasConnected(): boolean {
    return this.firstContact.wasMade;
  }

  /** Whether `close` has been called. */
  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Whether the client follows the store. See `Client.freshness`. */
  get freshness(): Freshness {
    this.#keepProbing();
    return this.#pool.monitor.freshness.value;
  }

  /** The application wants to know whether the client is current, so the probes run until the client closes. */
  #keepProbing(): void {
    if (!this.#isProbing) this.#pool.monitor.retain(0);
    this.#isProbing = true;
  }

  /** Calls `listener` whenever `freshness` changes, and returns a function that removes it. */
  onFreshness(listener: (freshness: Freshness) => void): () => void {
    const { monitor } = this.#pool;
    const remove = monitor.freshness.onChange(listener);
    let release: (() => void) | undefined = monitor.retain(LATE_MS);
    return () => {
      remove();
      release?.();
      release = undefined;
    };
  }

  /** The endpoints that the client currently uses. */
  get endpoints(): readonly string[] {
    return this.#pool.endpoints.map(({ text }) => text);
  }

  /** The most likely reason why no response is arriving, for the error of a caller whose wait times out. */
  get problem(): { readonly reason: ErrorReason; readonly cause?: KvError } {
    const cause = this.#pool.connectionProblem();
    if (cause !== undefined) return { reason: cause.code, cause };
    return { reason: this.#pool.isConnected ? 'noAnswer' : 'noConnection' };
  }

  /**
   * Replaces the endpoints. Calls in flight finish on their current connections. Throws a `KvError` with the code
   * `config` if the list is empty or an endpoint is invalid.
   */
  setEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0) {
      throw new KvError('config', 'no available endpoints', { outcome: 'definite' });
    }
    this.#pool.setEndpoints(endpoints.map((text) => this.#parse(text)));
  }

  /**
   * Names the endpoints that get calls only while no other is healthy. The mark outlasts `setEndpoints`.
   *
   * @internal
   */
  setFallbacks(endpoints: readonly string[]): void {
    this.#pool.setFallbacks(endpoints.map((text) => this.#parse(text)));
  }

  #parse(text: string): Endpoint {
    return parseEndpoint(text, this.#options.hasTls);
  }

  /**
   * Waits for `delayMs` milliseconds on the client's clock. Rejects with the signal's reason, or with `closed` if the
   * client closes.
   */
  async pause(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (delayMs <= 0) return;
    const scope = new CallScope(this.clock, Infinity, this.#closing.signal, signal);
    try {
      await pause(delayMs, scope.signal, this.clock);
    } catch (error) {
      throw this.#explain(error, '', Infinity, false);
    } finally {
      scope[Symbol.dispose]();
    }
  }

  /** Logs in now instead of with the first request. It does nothing without the option `auth`. */
  async authenticate(): Promise<void> {
    await this.#token.current();
  }

  async #authenticate(
    auth: AuthOptions,
    signal: AbortSignal,
    endpoint?: string,
  ): Promise<string | undefined> {
    const { authenticateMethod } = await import('@kv/proto/authenticate');
    const password =
      typeof auth.password === 'string'
        ? auth.password
        : await unlessAborted(Promise.resolve(inOwnContext(auth.password.bind(auth))), signal);
    const request: AuthenticateRequest = { name: auth.user, password };
    const settings = {
      signal,
      timeoutMs: this.#options.dialTimeoutMs,
      ...(endpoint !== undefined && { endpoint }),
    };
    try {
      const answer: AuthenticateResponse = await this.#unary(
        authenticateMethod,
        request,
        settings,
        false,
      );
      return answer.token;
    } catch (error) {
      if (error instanceof KvError && error.code === 'authNotEnabled') return undefined;
      throw error;
    }
  }

  /**
   * Sends one unary request, and resolves with its response. The byte fields of the response are views of the receive
   * buffer, so copy those that you keep. Rejects with a `KvError`, or with the reason of the caller's signal.
   */
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    settings: RawCallSettings = {},
  ): Promise<Response> {
    return this.#unary(method, request, settings, true);
  }

  async #unary<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    settings: RawCallSettings,
    withToken: boolean,
    closing = this.#closing.signal,
  ): Promise<Response> {
    const timeoutMs = checkTimeout('timeoutMs', settings.timeoutMs ?? this.#options.timeoutMs);
    const bytes = method.request.encode(request);
    this.#checkSize(method.path, bytes.length);
    const named = settings.endpoint === undefined ? undefined : this.#parse(settings.endpoint);
    const headers = headersOf(settings);
    const hookState = this.hookRunner.begin(method.path, 'unary', bytes.length, headers);
    const startMs = this.clock.monotonicMs();
    const scope = new CallScope(this.clock, timeoutMs, closing, settings.signal);
    const call: Call = {
      path: method.path,
      request: bytes,
      scope,
      timeoutMs,
      named,
      withToken,
      headers,
      hookState,
      startMs,
      onLargeResponse: settings.onLargeResponse,
      retryOwnKey: settings.retryOwnKey === true,
      isInParts: false,
      handedOver: false,
      write: undefined,
      attempts: 0,
      endpoint: undefined,
      refusal: undefined,
    };
    try {
      if (!this.#beginnings.isEmpty && !isRead(method.path))
        await unlessAborted(this.#beginnings.settled(), scope.signal);
      const answer = await this.#caller.send(call);
      const response = decoded(method, answer);
      this.#ended(call, answer.length, undefined);
      return response;
    } catch (error) {
      const reason = error instanceof DeadlineReached ? (call.refusal ?? error) : error;
      const last = this.#explain(reason, method.path, timeoutMs, call.handedOver, named);
      // A refusal of a retry says nothing about the attempts before it.
      const known = call.write?.isRetry === true ? withOutcome(last, 'unknown') : last;
      const explained = isDenied(known) ? await this.#denied(known, bytes) : known;
      this.#ended(call, 0, explained);
      throw explained;
    } finally {
      // This avoids `using`, whose compiled form adds a tenth to the cost of a call.
      scope[Symbol.dispose]();
    }
  }

  #ended(call: Call, responseBytes: number, error: unknown): void {
    if (!this.hookRunner.wantsResponses) return;
    const { path, attempts, endpoint, startMs, hookState } = call;
    const durationMs = this.clock.monotonicMs() - startMs;
    const info = { methodPath: path, endpoint: endpoint?.text, durationMs, responseBytes };
    this.hookRunner.end({ ...info, attempts, error }, hookState);
  }

  #checkSize(methodPath: string, bytes: number): void {
    const { requestBytesMax } = this.#options;
    if (bytes <= requestBytesMax) return;
    const message = `trying to send message larger than max (${bytes} vs. ${requestBytesMax})`;
    throw new KvError('requestTooLarge', message, {
      outcome: 'definite',
      grpcCode: 8,
      methodPath,
      remedy:
        'Split the request, or raise `requestBytesMax` of the client and `max-request-bytes` of the members.',
    });
  }

  /** Converts a failure into the error that the caller gets. */
  #explain(
    error: unknown,
    methodPath: string,
    timeoutMs: number,
    handedOver: boolean,
    named?: Endpoint,
  ): unknown {
    const outcome = handedOver && !isRead(methodPath) ? 'unknown' : 'definite';
    if (error instanceof ClientClosing || (this.isClosed && error instanceof StatusError)) {
      return new KvError('closed', 'the client is closed', { outcome, methodPath, cause: error });
    }
    if (error instanceof DeadlineReached) {
      const problem = handedOver ? undefined : this.#pool.connectionProblem(named);
      if (problem !== undefined && !this.#options.waitForReady) return problem;
      const unconnected = handedOver ? [] : this.#pool.problems;
      const known = unconnected.length > 0 ? { unconnected } : undefined;
      const detail = known === undefined ? '' : ` (${describeUnconnected(unconnected)})`;
      const message = `no answer to ${methodPath} within ${timeoutMs} ms${detail}`;
      const cause = problem ?? error;
      const reason = problem?.code ?? (handedOver ? 'noAnswer' : 'noConnection');
      return new KvError('deadline', message, {
        outcome,
        methodPath,
        grpcCode: 4,
        cause,
        reason,
        ...known,
      });
    }
    return error instanceof StatusError ? fromStatus(error, methodPath) : error;
  }

  /**
   * Adds the user's name and a remedy to the error of a request that was refused for lack of one of the permissions in
   * `needs`.
   *
   * @internal
   */
  static async denied(
    client: object,
    error: KvError,
    needs: readonly NeededPermission[],
  ): Promise<KvError> {
    const { remedyOfDenied } = await import('./denied.js');
    const denied = { user: #token in client ? client.#token.user : undefined, needs };
    return changed(error, { denied, remedy: remedyOfDenied(denied) });
  }

  async #denied(error: KvError, request: Uint8Array): Promise<KvError> {
    const { permissionsFor } = await import('./denied.js');
    return RawClient.denied(this, error, permissionsFor(error.methodPath, request));
  }

  /**
   * Opens a stream. The client does not reopen it when it breaks, because only the caller knows what to request again.
   */
  async stream<Request, Response>(
    method: BidiMethod<Request, Response> | ServerStreamMethod<Request, Response>,
    settings: StreamSettings = {},
  ): Promise<ClientStream<Request, Response>> {
    const headers = headersOf(settings);
    const hookState = this.hookRunner.begin(method.path, 'stream', 0, headers);
    const startMs = this.clock.monotonicMs();
    const scope = new CallScope(this.clock, Infinity, this.#closing.signal, settings.signal);
    let endpoint: Endpoint | undefined;
    let release = (): void => undefined;
    let isOver = false;
    const end = (error: unknown): void => {
      scope[Symbol.dispose]();
      if (isOver) return;
      isOver = true;
      const durationMs = this.clock.monotonicMs() - startMs;
      this.hookRunner.end(
        {
          methodPath: method.path,
          endpoint: endpoint?.text,
          durationMs,
          responseBytes: 0,
          attempts: 1,
          error,
        },
        hookState,
      );
    };
    try {
      const current = this.#token.current();
      const token =
        typeof current === 'object' ? await unlessAborted(current, scope.signal) : current;
      const named = settings.endpoint === undefined ? undefined : this.#parse(settings.endpoint);
      const lent = await this.#pool.acquire(scope.signal, named);
      endpoint = lent.channel.endpoint;
      const admitted = this.#pool.admit(lent, named, scope.signal);
      if (admitted !== undefined) await admitted;
      const metadata = metadataOf(token, headers, settings.requireLeader === true);
      const options = callOptions(scope, metadata);
      release = () => {
        lent.release('abandoned');
      };
      const { monitor } = this.#pool;
      const { use } = lent;
      const isMovable = named === undefined && isResumable(method.path, settings);
      this.#follow(lent, scope, isMovable, settings);
      const judged = (error: unknown): unknown =>
        isMovable && isOfLearner(error) ? monitor.refusedByLearner(use, error) : error;
      let isSilent = true;
      const stream = decodedStream(method, lent.channel.stream(method.path, options), {
        whenOverdue: (delayMs, callback) => monitor.whenOverdue(use, delayMs, callback),
        sent: () => {
          monitor.sent(use);
        },
        received: () => {
          isSilent = false;
          monitor.received(use);
        },
        explain: (error) => this.#explain(judged(error), method.path, Infinity, true),
        ended: (error) => {
          if (isMovable && isSilent && error === undefined) monitor.gaveUp(use);
          lent.release(isLost(error) ? 'lost' : 'abandoned');
          end(error);
        },
      });
      this.#streamTokens.set(stream, token);
      return stream;
    } catch (error) {
      release();
      const explained = this.#explain(error, method.path, Infinity, false);
      end(explained);
      throw explained;
    }
  }

  /** Lets the monitor end a stream that can move, and returns the connection as soon as the stream is aborted, because it may never be read again. */
  #follow(lent: Lent, scope: CallScope, isMovable: boolean, settings: StreamSettings): void {
    const { signal } = scope;
    const release = (): void => {
      // The owner of a stream aborts it with this status if a response is overdue.
      const reason: unknown = signal.reason;
      const isLate = reason instanceof StatusError && reason.grpcCode === RpcCode.unavailable;
      lent.release(isLate ? 'late' : 'abandoned');
    };
    if (isMovable) {
      lent.use.onFrozen = (error) => {
        lent.release('lost');
        scope.abort(error);
      };
      lent.use.supervisedAs = 'stream';
      lent.use.stream = {
        requireLeader: settings.requireLeader === true,
        abort: (error) => {
          // A lost stream would make the pool replace the connection, which may be the one that the stream is to move to.
          lent.release('abandoned');
          scope.abort(error);
        },
      };
    }
    if (signal.aborted) release();
    else signal.addEventListener('abort', release, { once: true });
  }

  /**
   * Renews the token if `error` says that the server rejected it, unless it has been renewed since `stream` was opened.
   * Without `stream`, the newest token counts as the rejected one. Resolves with true if the stream is worth opening
   * again.
   */
  async renewAfter(error: unknown, signal?: AbortSignal, stream?: object): Promise<boolean> {
    if (!(error instanceof KvError) || !this.#token.canRenew || !isRenewable(error.details))
      return false;
    const refused =
      stream !== undefined && this.#streamTokens.has(stream)
        ? this.#streamTokens.get(stream)
        : this.#token.newest;
    const renewal = this.#token.renew(refused);
    await (signal === undefined ? renewal : unlessAborted(renewal, signal));
    return true;
  }

  /**
   * Makes later writes wait for `begun`, because a watch that must see them is being created. See `Beginnings.add`.
   *
   * @internal
   */
  beginning(begun: Promise<unknown>, secure?: () => Promise<unknown>): void {
    this.#beginnings.add(begun, secure);
  }

  /**
   * Settles as `waiting` does, but rejects if the client has still never been connected after
   * `firstConnectionTimeoutMs`.
   *
   * @internal
   */
  unlessUnreachable<T>(waiting: Promise<T>): Promise<T> {
    const limitMs = this.#options.firstConnectionTimeoutMs;
    if (this.wasConnected || limitMs === Infinity) return waiting;
    const what = (): Unfulfilled => ({
      what: `no connection to ${this.endpoints.join(', ')}`,
      ...this.problem,
    });
    const scope = new WaitScope(this.clock, limitMs, what);
    return unlessAborted(waiting, scope.signal)
      .catch((error: unknown) => {
        if (!scope.signal.aborted) throw error;
        if (this.wasConnected) return waiting;
        throw this.#pool.connectionProblem() ?? error;
      })
      .finally(() => {
        scope[Symbol.dispose]();
      });
  }

  /**
   * Registers a callback that can send last requests when the client closes, while its connections are still open.
   * Returns a function that unregisters it.
   *
   * @internal
   */
  onClose(farewell: Farewell): () => void {
    return this.#farewells.add(farewell);
  }

  /**
   * Closes the client. It rejects the calls in flight with `closed`, spends at most a second on revoking the leases of
   * open sessions, and closes the connections. It is safe to call this again.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#closing.abort(new ClientClosing('the client is closed'));
    if (!this.#farewells.isEmpty && this.#pool.isConnected) {
      const { signal } = this.#ending;
      await this.#farewells.say(
        (method, request) => this.#unary(method, request, {}, true, signal),
        this.clock,
      );
    }
    this.#ending.abort(new ClientClosing('the client is closed'));
    this.#earlyWarning?.stop();
    this.#pool.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Returns a new list for each call, because hooks add to it. */
function headersOf({ metadata }: { readonly metadata?: CallMetadata }): [string, string][] {
  return metadata === undefined ? [] : checkMetadata(metadata);
}

function isDenied(error: unknown): error is KvError {
  return error instanceof KvError && error.code === 'permissionDenied';
}

/** Whether the error is `UNAVAILABLE`, which counts against the endpoint, as opposed to a refusal of the request. */
function isLost(error: unknown): boolean {
  return error instanceof KvError && error.grpcCode === RpcCode.unavailable;
}
