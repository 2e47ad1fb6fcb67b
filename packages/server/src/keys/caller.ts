/** Calls the member's gRPC services on behalf of one HTTP request, with the credentials of that request. */
import { authService } from '@kv/proto';
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from '@kv/proto';
import { IDEMPOTENCY_KEY } from '@kv/proto/idempotency';
import type { CallerStream, InProcessCalls, InProcessOptions } from '@kv/rpc';
import type { HttpRequest } from '../http/exchange.js';
import { idempotencyHeader } from '../http/idempotency.js';
import { badRequest } from './target.js';

export type Calls = Pick<InProcessCalls, 'unary' | 'stream'>;

export class Caller {
  readonly #calls: Calls;
  readonly #options: InProcessOptions;
  readonly #request: HttpRequest;

  private constructor(calls: Calls, request: HttpRequest, authorization: string | undefined) {
    const { remoteAddress: address, commonName, signal } = request;
    this.#calls = calls;
    this.#request = request;
    this.#options = {
      metadata: {
        get: (key) => (key === 'authorization' ? authorization : undefined),
        getBinary: () => undefined,
      },
      peer: commonName === undefined ? { address } : { address, commonName },
      signal,
    };
  }

  /**
   * Creates the caller for a request. The `Authorization` header may hold a bare token, `Bearer` and a token, or
   * `Basic` with a user name and password.
   */
  static async of(calls: Calls, request: HttpRequest): Promise<Caller> {
    const { authorization } = request.headers;
    const basic = /^Basic +(\S+)$/i.exec(authorization ?? '')?.[1];
    // The name of an authentication scheme, such as `Bearer`, is case-insensitive.
    if (basic === undefined)
      return new Caller(calls, request, authorization?.replace(/^bearer +/i, 'Bearer '));
    const [name = '', ...password] = Buffer.from(basic, 'base64').toString().split(':');
    if (password.length === 0) throw badRequest('Authorization: Basic has no user and password');
    const anonymous = new Caller(calls, request, undefined);
    const message = { name, password: password.join(':') };
    const { token } = await anonymous.call(authService.authenticate, message);
    return new Caller(calls, request, token);
  }

  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    message: Request,
  ): Promise<Response> {
    const { path, request, response } = method;
    return response.decode(await this.#calls.unary(path, request.encode(message), this.#options));
  }

  get idempotencyKey(): string | undefined {
    return idempotencyHeader(this.#request, IDEMPOTENCY_KEY);
  }

  /**
   * Like `call`, with the request's idempotency headers. If one HTTP request makes two writes, they need different keys, so one of them
   * passes a `keySuffix`.
   */
  async write<Request, Response>(
    { path, request, response }: UnaryMethod<Request, Response>,
    message: Request,
    keySuffix = '',
  ): Promise<Response> {
    const get = (name: string): string | undefined => {
      const value = idempotencyHeader(this.#request, name);
      if (value === undefined) return this.#options.metadata.get(name);
      return name === IDEMPOTENCY_KEY && value !== '' ? value + keySuffix : value;
    };
    const options = { ...this.#options, metadata: { get, getBinary: () => undefined } };
    return response.decode(await this.#calls.unary(path, request.encode(message), options));
  }

  /**
   * Sends one request to a streaming method and returns the encoded responses. A bidirectional stream stays open until
   * the caller stops iterating.
   */
  read<Request, Response>(
    method: ServerStreamMethod<Request, Response> | BidiMethod<Request, Response>,
    message: Request,
  ): CallerStream {
    const stream = this.#calls.stream(method.path, this.#options);
    void stream.send(method.request.encode(message));
    if (method.kind === 'serverStream') stream.finish();
    return stream;
  }
}
