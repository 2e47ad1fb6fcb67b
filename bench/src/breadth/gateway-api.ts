/** Calls methods through the JSON gateway: by POST, or over a WebSocket if the client sends many requests. */
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import type { MethodDescriptor } from '@kv/proto';
import { enumNumbers, messageFields, type FieldDescriptor } from '@kv/proto/descriptors';
import { completed, type Api, type Login, type Stream } from './api.js';
import { GATEWAY_ROUTES } from './manual.js';

type Fields = Record<string, unknown>;

/** The generated types put a oneof's member into `{ $case, value }`, and JSON has it beside the other fields. */
function toJson(message: unknown): string {
  return JSON.stringify(message, function (this: Fields, name, converted: unknown) {
    const value = this[name];
    if (typeof value === 'bigint') return String(value);
    if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return converted;
    return Object.fromEntries(
      Object.entries(value as Fields).map(([key, field]) => {
        const member = field as { $case?: string; value: unknown } | undefined;
        return member?.$case === undefined ? [key, field] : [member.$case, member.value];
      }),
    );
  });
}

function valueOf({ type, of = '' }: FieldDescriptor, json: unknown): unknown {
  if (type === 'message') return fromJson(of, json as Fields);
  if (type === 'bytes') return Buffer.from(json as string, 'base64');
  if (type === 'enum') return enumNumbers[of]?.[json as string];
  return type === 'int64' || type === 'uint64' ? BigInt(json as string) : json;
}

/** Nested messages lack the fields that have their default value, and a oneof's member stays beside the other fields. */
function fromJson(type: string, json: Fields): Fields {
  const message: Fields = {};
  for (const field of messageFields[type] ?? []) {
    const value = json[field.name];
    if (value === undefined) continue;
    message[field.jsonName] = Array.isArray(value)
      ? value.map((item) => valueOf(field, item))
      : valueOf(field, value);
  }
  return message;
}

function responseOf<Response>(method: MethodDescriptor<unknown, Response>, line: string): Response {
  const json = JSON.parse(line) as Fields;
  const fields = (method.kind === 'unary' ? json : json['result']) as Fields | undefined;
  if (fields === undefined) throw new Error(`${method.path}: ${line}`);
  const { response } = method;
  return completed({ ...method, request: response }, fromJson(response.name, fields) as Response);
}

export function gatewayApi(url: string, login: Login): Api {
  const agent = new Agent({ keepAlive: true });
  const sockets: WebSocket[] = [];

  function post(route: string, onLine: (line: string) => void): Stream<string> {
    const headers = login.token === undefined ? {} : { authorization: login.token };
    const request = httpRequest(url + route, { method: 'POST', agent, headers });
    const read = async (response: IncomingMessage): Promise<void> => {
      for await (const line of createInterface({ input: response })) {
        if (response.statusCode !== 200) throw new Error(`${route}: ${line}`);
        onLine(line);
      }
    };
    const ended = new Promise<void>((resolve, reject) => {
      request.on('error', reject).on('response', (response) => {
        read(response).then(resolve, reject);
      });
    });
    return { send: (body) => request.end(body), ended };
  }

  function webSocket(route: string, onLine: (line: string) => void): Stream<string> {
    const socket = new WebSocket(url.replace('http', 'ws') + route);
    sockets.push(socket);
    const opened = new Promise((resolve) => (socket.onopen = resolve));
    const ended = new Promise<void>((resolve, reject) => {
      socket.onmessage = ({ data }) => {
        Promise.resolve(data as string)
          .then(onLine)
          .catch(reject);
      };
      socket.onclose = () => {
        resolve();
      };
    });
    return {
      send: (body) =>
        void opened.then(() => {
          socket.send(body);
        }),
      ended,
    };
  }

  return {
    open: (method, onResponse) => {
      const route = GATEWAY_ROUTES.get(method.path) ?? method.path;
      const stream = (method.kind === 'bidi' ? webSocket : post)(route, (line) => {
        onResponse(responseOf(method, line));
      });
      // A stream that ends with its connection has no caller left to fail.
      stream.ended.catch(() => undefined);
      return {
        send: (request) => {
          stream.send(toJson(request));
        },
        ended: stream.ended,
      };
    },
    close: () => {
      agent.destroy();
      for (const socket of sockets) socket.close();
    },
  };
}
