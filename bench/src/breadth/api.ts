/** The methods of the API, and one way to call them over gRPC or through the JSON gateway. */
import { methodsByPath, type MethodDescriptor, type ServiceDescriptor } from '@kv/proto';
import { adminServices } from '@kv/proto/admin';
import { RpcClient } from '../rpc-client.js';

export const METHODS: readonly MethodDescriptor[] = [
  ...methodsByPath.values(),
  ...Object.values<ServiceDescriptor>(adminServices).flatMap((service) => Object.values(service)),
];

/** Returns a name such as `KV.Range`. */
export const nameOf = ({ service, name }: MethodDescriptor): string =>
  `${service.slice(service.lastIndexOf('.') + 1)}.${name}`;

export const isOursOnly = ({ service }: MethodDescriptor): boolean => service.startsWith('kv.');

/** Gives the fields that are left out their defaults. */
export const completed = <Request>(
  method: MethodDescriptor<Request>,
  fields: Partial<Request>,
): Request => ({ ...method.request.decode(new Uint8Array()), ...fields });

export interface Stream<Request> {
  send(request: Request): void;
  /** Settles when the server ends the call. */
  readonly ended: Promise<void>;
}

/** The token is shared, because a row may have to log in again. */
export interface Login {
  token: string | undefined;
}

export interface Api {
  /** Starts a call of any kind. Unless the method takes many requests, send exactly one. */
  open<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    onResponse: (response: Response) => void,
  ): Stream<Request>;
  /** Ends all calls. */
  close(): void;
}

/** Makes a call with one request, and returns its responses. */
export async function responsesOf<Request, Response>(
  api: Api,
  method: MethodDescriptor<Request, Response>,
  fields: Partial<NoInfer<Request>>,
): Promise<Response[]> {
  const responses: Response[] = [];
  const stream = api.open(method, (response) => responses.push(response));
  stream.send(completed(method, fields));
  await stream.ended;
  return responses;
}

export async function call<Request, Response>(
  api: Api,
  method: MethodDescriptor<Request, Response>,
  fields: Partial<NoInfer<Request>> = {},
): Promise<Response> {
  const [response] = await responsesOf(api, method, fields);
  if (response === undefined) throw new Error(`${nameOf(method)} gave no response`);
  return response;
}

export function grpcApi(url: string, login: Login): Api {
  const client = new RpcClient(url);
  return {
    open: (method, onResponse) => {
      client.metadata = login.token === undefined ? {} : { token: login.token };
      const opened = client.open(method.path, (message) => {
        onResponse(method.response.decode(message));
      });
      return {
        send: (request) => {
          opened.send(method.request.encode(request));
          if (method.kind !== 'bidi') opened.finish();
        },
        ended: opened.ended,
      };
    },
    close: () => {
      client.close();
    },
  };
}
