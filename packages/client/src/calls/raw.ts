/**
 * The client without conveniences: calls of any method by its descriptor, with the messages of the wire.
 *
 * Here live connections, deadlines, tokens, retries and the mapping of errors; `Client` adds words for what people do.
 */
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from '@kv/proto';
import type { AuthenticateRequest, AuthenticateResponse } from '@kv/proto/auth';
import type { ChannelState, Endpoint } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { Beginnings } from './beginnings.js';
import { Caller, callOptions, metadataOf, type Call } from './caller.js';
import { pause, type Clock } from './clock.js';
import { CallScope, ClientClosing, DeadlineReached } from './deadline.js';
import { parseEndpoint } from './endpoint.js';
import {
  KvError,
  changed,
  fromStatus,
  withOutcome,
  type ErrorReason,
  type NeededPermission,
} from './errors.js';
import { Farewells, type Farewell } from './farewells.js';
import { EarlyWarning, FirstContact } from './first-contact.js';
import { Hooks } from './hooks.js';
import { checkMetadata } from './metadata.js';
import { decoded, decodedStream, type MessageStream } from './message-stream.js';
import {
  checkOptions,
  checkTimeout,
  type AuthOptions,
  type CheckedOptions,
  type ClientOptions,
} from './options.js';
import { Pool } from './pool.js';
import { isRead } from './retry.js';
import type { CallMetadata, CallSettings, StreamSettings } from './settings.js';
import { TokenSource, isRenewable } from './token.js';
import { unlessAborted, WaitScope, type Unfulfilled } from './wait.js';

export type { MessageStream } from './message-stream.js';
export type { CallMetadata, CallSettings, StreamSettings } from './settings.js';

/** What streams that are opened again and again need of a client. */
export type StreamClient = Pick<
  RawClient,
  'clock' | 'isClosed' | 'pause' | 'random' | 'renewAfter' | 'stream'
>;

export class RawClient implements AsyncDisposable {
  readonly #options: CheckedOptions;
  readonly #pool: Pool;
  readonly #closing = new AbortController();
  /** Ends what is still said while the client closes. */
  readonly #ending = new AbortController();
  readonly #farewells = new Farewells();
  readonly #beginnings = new Beginnings();
  /** @internal */
  readonly firstContact: FirstContact = new FirstContact();
  #earlyWarning: EarlyWarning | undefined;
  #closed: Promise<void> | undefined;
  readonly #token: TokenSource;
  readonly #hooks: Hooks;
  readonly #caller: Caller;
  /** The token with which each stream was opened: many may be refused for one that has been replaced since. */
  readonly #streamTokens = new WeakMap<object, string | undefined>();

  /** Checks options; connects to nothing yet. Throws `KvError` of code `config`. */
  static open(options: ClientOptions): Promise<RawClient> {
    return new Promise((resolve) => {
      resolve(new RawClient(checkOptions(options)));
    });
  }

  private constructor(options: CheckedOptions) {
    this.#options = options;
    this.#hooks = new Hooks(options.hooks);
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
      this.#hooks.connection(info);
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
      (auth, signal) => this.#authenticate(auth, signal),
      this.#closing.signal,
      options.clock,
    );
    this.#caller = new Caller(options, this.#pool, this.#token, this.#hooks);
  }

  /**
   * Makes `client` report a missing first connection after the time limit of a call. Tools that print their own hints do not ask for this.
   *
   * @internal
   */
  static warnEarly(client: RawClient): void {
    const pool = client.#pool;
    client.#earlyWarning = new EarlyWarning(client.timeoutMs, () => {
      if (!pool.isAwaited || pool.wasUsed) return;
      const { problems } = pool;
      client.firstContact.report(
        problems.length > 0 ? problems.join('; ') : `${client.endpoints.join(', ')}: no response`,
      );
    });
  }

  /** Time, as everything in this client reads it. */
  get clock(): Clock {
    return this.#options.clock;
  }

  /** In [0, 1). */
  random(): number {
    return this.#options.random();
  }

  /** Whether endpoints without a scheme are encrypted. */
  get hasTls(): boolean {
    return this.#options.hasTls;
  }

  /** Of a call that names none; Infinity for none. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  /** Infinity for never. */
  get syncIntervalMs(): number {
    return this.#options.syncIntervalMs;
  }

  /** See `Ambient.wasConnected`. */
  get wasConnected(): boolean {
    return this.firstContact.wasMade;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Where the client looks for the cluster, as texts. */
  get endpoints(): readonly string[] {
    return this.#pool.endpoints.map(({ text }) => text);
  }

  /** Why nothing comes from the cluster, for the error of somebody who waits. */
  get problem(): { readonly reason: ErrorReason; readonly cause?: KvError } {
    const cause = this.#pool.connectionProblem();
    if (cause !== undefined) return { reason: cause.code, cause };
    return { reason: this.#pool.isConnected ? 'noAnswer' : 'noConnection' };
  }

  /** Other endpoints from now on; calls under way finish where they are. Throws `KvError` of code `config`. */
  setEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0) {
      throw new KvError('config', 'no available endpoints', { outcome: 'definite' });
    }
    this.#pool.setEndpoints(endpoints.map((text) => this.#parse(text)));
  }

  #parse(text: string): Endpoint {
    return parseEndpoint(text, this.#options.hasTls);
  }

  /** Waits. Rejects with the signal's reason, or with `closed`. */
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

  /** Authenticates now instead of with the first call. Without a user it does nothing. */
  async authenticate(): Promise<void> {
    await this.#token.current();
  }

  async #authenticate(auth: AuthOptions, signal: AbortSignal): Promise<string | undefined> {
    const { authenticateMethod } = await import('@kv/proto/authenticate');
    const password =
      typeof auth.password === 'string'
        ? auth.password
        : await unlessAborted(Promise.resolve(auth.password()), signal);
    const request: AuthenticateRequest = { name: auth.user, password };
    const settings = { signal, timeoutMs: this.#options.dialTimeoutMs };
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
   * One call. Rejects with `KvError`, or with the reason of the caller's signal. Bytes in the answer are views of what was received: copy what is
   * kept.
   */
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    settings: CallSettings = {},
  ): Promise<Response> {
    return this.#unary(method, request, settings, true);
  }

  async #unary<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    settings: CallSettings,
    withToken: boolean,
    closing = this.#closing.signal,
  ): Promise<Response> {
    const timeoutMs = checkTimeout('timeoutMs', settings.timeoutMs ?? this.#options.timeoutMs);
    const bytes = method.request.encode(request);
    this.#checkSize(method.path, bytes.length);
    const named = settings.endpoint === undefined ? undefined : this.#parse(settings.endpoint);
    const headers = headersOf(settings);
    const hookState = this.#hooks.begin(method.path, 'unary', bytes.length, headers);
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
      isInParts: false,
      handedOver: false,
      write: undefined,
      attempts: 0,
      endpoint: undefined,
    };
    try {
      if (!this.#beginnings.isEmpty && !isRead(method.path))
        await unlessAborted(this.#beginnings.settled(), scope.signal);
      const answer = await this.#caller.send(call);
      const response = decoded(method, answer);
      this.#ended(call, answer.length, undefined);
      return response;
    } catch (error) {
      const last = this.#explain(error, method.path, timeoutMs, call.handedOver, named);
      // A refusal of a retry says nothing about the attempts before it.
      const known = call.write?.isRetry === true ? withOutcome(last, 'unknown') : last;
      const explained = isDenied(known) ? await this.#denied(known, bytes) : known;
      this.#ended(call, 0, explained);
      throw explained;
    } finally {
      // Not `using`: what it compiles to costs a tenth of a call.
      scope[Symbol.dispose]();
    }
  }

  #ended(call: Call, responseBytes: number, error: unknown): void {
    if (!this.#hooks.wantsResponses) return;
    const { path, attempts, endpoint, startMs, hookState } = call;
    const durationMs = this.clock.monotonicMs() - startMs;
    const info = { methodPath: path, endpoint: endpoint?.text, durationMs, responseBytes };
    this.#hooks.end({ ...info, attempts, error }, hookState);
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

  /** What the caller sees of a failure. */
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
      const why = handedOver ? [] : this.#pool.problems;
      const detail = why.length > 0 ? ` (${why.join('; ')})` : '';
      const message = `no answer to ${methodPath} within ${timeoutMs} ms${detail}`;
      const cause = problem ?? error;
      const reason = problem?.code ?? (handedOver ? 'noAnswer' : 'noConnection');
      return new KvError('deadline', message, { outcome, methodPath, grpcCode: 4, cause, reason });
    }
    return error instanceof StatusError ? fromStatus(error, methodPath) : error;
  }

  /**
   * The error of a call of `client` that was refused for want of one of these permissions, with the user's name and what to grant. Static, so that
   * what stands in for a client need not have it.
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

  /** Opens a stream. It is not repeated when it breaks: what to ask for again is known above (`watch.ts`, `lease.ts`). */
  async stream<Request, Response>(
    method: BidiMethod<Request, Response> | ServerStreamMethod<Request, Response>,
    settings: StreamSettings = {},
  ): Promise<MessageStream<Request, Response>> {
    const headers = headersOf(settings);
    const hookState = this.#hooks.begin(method.path, 'stream', 0, headers);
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
      this.#hooks.end(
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
      const stream = decodedStream(method, lent.channel.stream(method.path, options), {
        explain: (error) => this.#explain(error, method.path, Infinity, true),
        ended: (error) => {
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

  /**
   * Renews the token that `stream` was refused with, unless that has happened since; true when it makes sense to open the stream again. Without
   * the stream it is taken to be the newest token.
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
   * Writes that are asked for from now on wait for it, because a watch that is to see them is being created. See `Beginnings.add`.
   *
   * @internal
   */
  beginning(begun: Promise<unknown>, secure?: () => Promise<unknown>): void {
    this.#beginnings.add(begun, secure);
  }

  /**
   * Settles as `waiting` does, but rejects if the client has still never been connected after `firstConnectionTimeoutMs`. Static, so that
   * what stands in for a client need not have it.
   *
   * @internal
   */
  static unlessUnreachable<T>(client: object, waiting: Promise<T>): Promise<T> {
    if (!(#options in client)) return waiting;
    const limitMs = client.#options.firstConnectionTimeoutMs;
    if (client.wasConnected || limitMs === Infinity) return waiting;
    const what = (): Unfulfilled => ({
      what: `no connection to ${client.endpoints.join(', ')}`,
      ...client.problem,
    });
    const scope = new WaitScope(client.clock, limitMs, what);
    return unlessAborted(waiting, scope.signal)
      .catch((error: unknown) => {
        if (!scope.signal.aborted) throw error;
        if (client.wasConnected) return waiting;
        throw client.#pool.connectionProblem() ?? error;
      })
      .finally(() => {
        scope[Symbol.dispose]();
      });
  }

  /**
   * Has something said when the client closes, while its connections still stand. Returns how to take it back.
   *
   * @internal
   */
  onClose(farewell: Farewell): () => void {
    return this.#farewells.add(farewell);
  }

  /** Rejects calls in flight with `closed`, gives up leases that are held, for a second at most, and closes the connections. Idempotent. */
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

/** A connection that broke, not a server that refused. */
function isLost(error: unknown): boolean {
  return error instanceof KvError && error.grpcCode === RpcCode.unavailable;
}
