/**
 * A gRPC client for one member that can call any method, with or without a token or client certificate. The access test
 * looks only at the first response of a call.
 */
import { Client, Metadata, status } from '@grpc/grpc-js';
import type { ChannelCredentials, ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import type { MethodDescriptor, RequestOf, ResponseOf } from '@kv/proto';
import { complete } from '../script.js';
import { CALL_MS_MAX } from '../wire.js';

/** The first response message of a call, or the status with which the call ended without one. */
export interface Reply<T> {
  readonly message: T | undefined;
  /** `ok`, or the gRPC status code and error message. */
  readonly text: string;
}

export class Endpoint {
  readonly #client: Client;

  constructor(address: string, credentials: ChannelCredentials) {
    // Use a host name for the certificate check, because Node refuses an IP address as the TLS server name.
    this.#client = new Client(address, credentials, {
      'grpc.ssl_target_name_override': 'localhost',
    });
  }

  ask<M extends MethodDescriptor>(
    method: M,
    request: Partial<RequestOf<M>>,
    token?: string,
  ): Promise<Reply<ResponseOf<M>>> {
    const call = this.open(method, request, token);
    return new Promise((resolve) => {
      call.on('data', (message: ResponseOf<M>) => {
        resolve({ message, text: 'ok' });
        if (method.kind !== 'unary') call.cancel();
      });
      call.on('error', ({ code, details }: ServiceError) => {
        resolve({ message: undefined, text: `${status[code]} ${details}` });
      });
      call.on('end', () => {
        resolve({ message: undefined, text: 'ok, without a message' });
      });
    });
  }

  /**
   * Starts a call and sends its request. Every method is called as a bidirectional stream, because a message looks the
   * same on the wire for all kinds of methods.
   */
  open<M extends MethodDescriptor>(
    method: M,
    request: Partial<RequestOf<M>>,
    token?: string,
  ): ClientDuplexStream<RequestOf<M>, ResponseOf<M>> {
    const metadata = new Metadata();
    if (token !== undefined) metadata.set('token', token);
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      (message: RequestOf<M>): Buffer => Buffer.from(method.request.encode(message)),
      (bytes: Buffer): ResponseOf<M> => method.response.decode(bytes) as ResponseOf<M>,
      metadata,
      { deadline: Date.now() + CALL_MS_MAX },
    );
    call.write(complete(method, request));
    if (method.kind !== 'bidi') call.end();
    return call;
  }

  close(): void {
    this.#client.close();
  }
}
