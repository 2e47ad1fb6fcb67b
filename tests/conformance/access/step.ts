/** A gRPC request that is sent later. The function `step` checks at compile time that the request fits its method. */
import type { MethodDescriptor, RequestOf } from '@kv/proto';

export interface Step {
  readonly method: MethodDescriptor;
  readonly request: object;
}

export function step<M extends MethodDescriptor>(method: M, request: Partial<RequestOf<M>>): Step {
  return { method, request };
}
