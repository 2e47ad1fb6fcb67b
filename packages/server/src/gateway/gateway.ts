/**
 * The JSON gateway, which serves etcd's API over HTTP to clients without gRPC. A POST to a method's path calls that
 * method in-process. A streaming method responds with one line of JSON per message, each flushed immediately. A large
 * response is converted as it arrives, no faster than the client reads.
 */
import type { MemoryBudget } from '@kv/load';
import { isAsideRefusal } from '@kv/member';
import { RpcCode, RpcError, consume } from '@kv/rpc';
import type { CallerStream, InProcessCalls, InProcessOptions } from '@kv/rpc';
import type { HttpHandler, HttpReply, HttpRequest } from '../http/exchange.js';
import { Pacer, STEP_BYTES } from '../http/pacer.js';
import { readMessage, readMessages } from './body.js';
import { callOptionsOf, type CertificateRules } from './call-context.js';
import { endWithError, JSON_HEADERS, replyError } from './errors.js';
import type { MessageTable } from './json/message-table.js';
import { JsonOfParts } from './json/response-parts.js';
import { jsonOfMessage } from './json/response.js';
import { gatewayRoutes } from './routes.js';
import type { GatewayRoute } from './routes.js';
import { hangUp, readsRefusals } from './sending-away.js';

export interface GatewayOptions extends CertificateRules {
  readonly calls: Pick<InProcessCalls, 'unaryInParts' | 'stream' | 'receiveMessageBytesMax'>;
  readonly budget?: MemoryBudget | undefined;
  /** Whether a request that the member refuses because it has stepped aside may lose its connection instead of getting an error. */
  readonly hangsUpWhenAside?: boolean;
}

/**
 * Returns the size limit for a JSON request, which is twice the limit for a gRPC message. That leaves room for base64,
 * but not for unlimited whitespace.
 */
export const jsonBytesMax = ({ receiveMessageBytesMax }: GatewayOptions['calls']): number =>
  2 * receiveMessageBytesMax;

const SUCCESS_HEADERS = { ...JSON_HEADERS, 'Grpc-Metadata-Content-Type': 'application/grpc' };
/** Without the added header, nginx would hold back the lines of a stream until they fill its buffer. */
const STREAM_HEADERS = { ...SUCCESS_HEADERS, 'X-Accel-Buffering': 'no' };

/** The largest message of a stream that is held as a whole text, for a client that needs that. */
const WHOLE_CHUNK_BYTES_MAX = 16 * 1024 * 1024;

/** etcd3gw, which sends the agent of Python's requests, parses each chunk of a watch as one message. */
const needsWholeChunks = ({ headers }: HttpRequest): boolean =>
  headers['user-agent']?.startsWith('python-requests/') === true;

export function gatewayHandler(options: GatewayOptions): HttpHandler {
  return (request, reply) => {
    const route = gatewayRoutes.get(request.path);
    if (route === undefined) {
      replyError(reply, new RpcError(RpcCode.notFound, 'Not Found'));
    } else if (request.method !== 'POST') {
      replyError(reply, new RpcError(RpcCode.unimplemented, 'Method Not Allowed'));
    } else {
      return new GatewayCall(options, route, request, reply).serve();
    }
    return undefined;
  };
}

class GatewayCall {
  readonly #calls: GatewayOptions['calls'];
  readonly #hangsUpWhenAside: boolean;
  readonly #certificates: CertificateRules;
  readonly #route: GatewayRoute;
  readonly #request: HttpRequest;
  readonly #reply: HttpReply;
  readonly #pacer: Pacer;
  #hasStarted = false;
  /**
   * Whether a response message is partly written. An error cannot be reported in the middle of a message, so the HTTP
   * response is aborted instead.
   */
  #isInMessage = false;

  constructor(
    options: GatewayOptions,
    route: GatewayRoute,
    request: HttpRequest,
    reply: HttpReply,
  ) {
    this.#calls = options.calls;
    this.#hangsUpWhenAside = options.hangsUpWhenAside === true;
    this.#certificates = options;
    this.#route = route;
    this.#request = request;
    this.#reply = reply;
    this.#pacer = new Pacer(request, reply, options.budget);
  }

  async serve(): Promise<void> {
    const { kind, method, request: table } = this.#route;
    const { body } = this.#request;
    try {
      const context = callOptionsOf(this.#request, this.#certificates);
      const bytesMax = jsonBytesMax(this.#calls);
      if (kind !== 'unary') this.#pacer.openStream();
      if (kind === 'bidi') {
        const stream = this.#calls.stream(method, context);
        void sendAll(stream, readMessages(table, body, bytesMax, this.#pacer));
        await this.#replyLines(stream);
        return;
      }
      const message = await readMessage(table, body, bytesMax, this.#pacer);
      if (kind === 'unary') await this.#replyMessage(message, context);
      else await this.#replyLines(streamOf(this.#calls.stream(method, context), message));
    } catch (error) {
      if (!(error instanceof RpcError) || this.#isInMessage) throw error;
      if (this.#hangsUpFor(error)) hangUp(this.#reply, this.#hasStarted);
      else replyError(this.#reply, error);
    } finally {
      this.#pacer.close();
    }
  }

  async #replyMessage(message: Uint8Array, context: InProcessOptions): Promise<void> {
    const { method, response: table } = this.#route;
    const response = await this.#calls.unaryInParts(method, message, context);
    if (response.whole !== undefined && response.byteLength <= STEP_BYTES) {
      const scheduled = this.#pacer.step(response.byteLength);
      if (scheduled !== undefined) {
        this.#pacer.holdResponse(response.byteLength);
        await scheduled;
      }
      this.#start();
      this.#reply.end(jsonOfMessage(table, response.whole));
      return;
    }
    const json = new JsonOfParts(table, response.byteLength);
    await consume(response, (part) => this.#writePart(json, part, ''));
    const last = json.end();
    this.#start();
    this.#reply.end(last);
  }

  /**
   * Writes each message of the stream as one line. The HTTP status is not sent before the first message, so that an
   * early error can still determine it.
   */
  async #replyLines(stream: CallerStream): Promise<void> {
    try {
      await consume(stream, (message) => this.#writeLine(this.#route.response, message));
      if (!this.#hasStarted) this.#reply.start(200, {});
      this.#reply.end();
    } catch (error) {
      if (!(error instanceof RpcError) || this.#isInMessage) throw error;
      if (this.#hangsUpFor(error)) hangUp(this.#reply, this.#hasStarted);
      else endWithError(this.#reply, error, !this.#hasStarted);
    }
  }

  #hangsUpFor(error: RpcError): boolean {
    return this.#hangsUpWhenAside && isAsideRefusal(error) && !readsRefusals(this.#request);
  }

  async #writeLine(table: MessageTable, message: Uint8Array): Promise<void> {
    const pacer = this.#pacer;
    if (message.length <= STEP_BYTES) {
      pacer.holdResponse(message.length);
      await pacer.step(message.length);
      this.#start();
      await pacer.write(`{"result":${jsonOfMessage(table, message)}}\n`);
    } else if (message.length <= WHOLE_CHUNK_BYTES_MAX && needsWholeChunks(this.#request)) {
      const text = await this.#textOf(table, message);
      this.#start();
      await pacer.write(`{"result":${text}}\n`);
    } else {
      const json = new JsonOfParts(table, message.length);
      await this.#writePart(json, message, '{"result":');
      await pacer.write(`${json.end()}}\n`);
      this.#isInMessage = false;
    }
    pacer.holdResponse(0);
  }

  /** Converts a large message in steps, but keeps all of its text. */
  async #textOf(table: MessageTable, message: Uint8Array): Promise<string> {
    const json = new JsonOfParts(table, message.length);
    let text = '';
    for (let at = 0; at < message.length; at += STEP_BYTES) {
      this.#pacer.holdResponse(message.length + text.length);
      await this.#pacer.step(STEP_BYTES);
      text += json.add(message.subarray(at, at + STEP_BYTES));
    }
    return text + json.end();
  }

  async #writePart(json: JsonOfParts, part: Uint8Array, prefix: string): Promise<void> {
    const pacer = this.#pacer;
    pacer.holdResponse(part.length);
    for (let at = 0; at < part.length; at += STEP_BYTES) {
      await pacer.step(STEP_BYTES);
      const text = json.add(part.subarray(at, at + STEP_BYTES));
      this.#start();
      this.#isInMessage = true;
      await pacer.write(at === 0 ? prefix + text : text);
    }
    pacer.holdResponse(0);
  }

  #start(): void {
    const headers = this.#route.kind === 'unary' ? SUCCESS_HEADERS : STREAM_HEADERS;
    if (!this.#hasStarted) this.#reply.start(200, headers);
    this.#hasStarted = true;
  }
}

function streamOf(stream: CallerStream, message: Uint8Array): CallerStream {
  void stream.send(message);
  stream.finish();
  return stream;
}

/**
 * Sends the messages of the request body to the stream as they arrive. As in etcd, an error in the body only ends the
 * client's side of the stream and is not reported, because responses may already have been sent.
 */
async function sendAll(stream: CallerStream, messages: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    await consume(messages, (message) => stream.send(message));
  } catch {
    // Treat any error as the end of the body.
  }
  stream.finish();
}
