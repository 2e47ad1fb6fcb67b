/**
 * The port through which the outcome simulation runs the real client library. The caller supplies the library, so that this package, which
 * is installed with `@kv/member`, does not depend on it.
 */
import type { Clock } from '@kv/base';
import type { UnaryMethod } from '@kv/proto';
import type { Transport } from '@kv/rpc/client';

export interface ClientSettings {
  readonly endpoints: readonly string[];
  readonly transport: Transport;
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly random: () => number;
  readonly exactlyOnce: boolean;
}

export interface Client {
  /** Rejects with an error that has a `code` and an `outcome`. */
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    settings: { readonly timeoutMs: number; readonly endpoint?: string },
  ): Promise<Response>;
  close(): Promise<void>;
}

/** Opens a client, as `RawClient.open` of `@kv/client/raw` does. */
export type OpenClient = (settings: ClientSettings) => Promise<Client>;

/** What the client has told the application. `code` is empty after a response. */
export interface Report<Response = unknown> {
  readonly outcome: 'acknowledged' | 'definite' | 'unknown';
  readonly code: string;
  readonly response?: Response;
}

export async function reportOf<Response>(call: Promise<Response>): Promise<Report<Response>> {
  try {
    return { outcome: 'acknowledged', code: '', response: await call };
  } catch (error) {
    if (!(error instanceof Error && 'outcome' in error && 'code' in error)) throw error;
    const outcome = error.outcome === 'definite' ? 'definite' : 'unknown';
    return { outcome, code: String(error.code) };
  }
}
