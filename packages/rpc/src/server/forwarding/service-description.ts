/** Services without their handlers, as plain data for the thread that has the sockets. */
import type { Method, Service } from '../handler.js';

export interface MethodDescription {
  readonly name: string;
  readonly type: Method['type'];
  /** Whether a client may send more than one message. */
  readonly requestStream: boolean;
}

export interface ServiceDescription {
  readonly name: string;
  readonly methods: readonly MethodDescription[];
}

export const describeServices = (services: readonly Service[]): readonly ServiceDescription[] =>
  services.map(({ name, methods }) => ({
    name,
    methods: Object.entries(methods).map(([method, { type, ...kind }]) => ({
      name: method,
      type,
      requestStream: 'requestStream' in kind && kind.requestStream,
    })),
  }));
