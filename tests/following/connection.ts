/** Calls any unary method of a member, and waits for the state of a follower. */
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import type { UnaryMethod } from '@kv/proto';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import { vi } from 'vitest';

const CALL_MS = 20_000;
export const PATIENCE = { timeout: 180_000, interval: 100 };

export class Connection implements Disposable {
  token = '';
  readonly #client: Client;

  constructor(url: string) {
    this.#client = new Client(new URL(url).host, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
      'grpc.initial_reconnect_backoff_ms': 100,
      'grpc.max_reconnect_backoff_ms': 200,
    });
  }

  call<Q, R>(method: UnaryMethod<Q, R>, request: Q): Promise<R> {
    const metadata = new Metadata();
    if (this.token !== '') metadata.set('token', this.token);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        method.path,
        (message: Q) => Buffer.from(method.request.encode(message)),
        (bytes) => method.response.decode(bytes),
        request,
        metadata,
        { deadline: Date.now() + CALL_MS },
        (error, response) => {
          if (error !== null || response === undefined) reject(error ?? new Error('no response'));
          else resolve(response);
        },
      );
    });
  }

  /** Repeats a request until it succeeds, because a member may be starting or electing. It must be one that can be repeated. */
  eventually<Q, R>(method: UnaryMethod<Q, R>, request: Q): Promise<R> {
    return vi.waitFor(() => this.call(method, request), PATIENCE);
  }

  statusWhen(holds: (status: FollowStatusResponse) => boolean): Promise<FollowStatusResponse> {
    return vi.waitFor(async () => {
      const status = await this.call(followService.status, {});
      if (holds(status)) return status;
      const { state, problem, header, hashesCompared } = status;
      throw new Error(
        `the follower is ${state} at revision ${String(header?.revision)}, with ${hashesCompared} hashes: ${problem}`,
      );
    }, PATIENCE);
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}
