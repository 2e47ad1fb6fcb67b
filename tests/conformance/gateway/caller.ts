/**
 * Sends the requests of the gateway script to one member: without TLS, with a client certificate, or over a WebSocket.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, request as httpRequest } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { Agent as SecureAgent, request as httpsRequest } from 'node:https';
import type { TlsFiles } from '@kv/harness';
import { answerText } from './answer-text.js';
import type { HttpAnswer } from './answer-text.js';
import type { GatewayRequest } from './script.js';

export interface Addresses {
  readonly plain: number;
  readonly secure: number;
  readonly server: TlsFiles;
  readonly clients: ReadonlyMap<string, TlsFiles>;
}

/** The timeout for one request. It is generous, because a busy machine is slow. */
const ANSWER_MS_MAX = 60_000;

export const passwordOf = (user: string): string => `password of ${user}`;

export class Caller {
  readonly #addresses: Addresses;
  readonly #plain = new Agent({ keepAlive: true });
  readonly #secure = new Map<string, SecureAgent>();
  readonly #tokens = new Map<string, string>();

  constructor(addresses: Addresses) {
    this.#addresses = addresses;
  }

  async ask(request: GatewayRequest): Promise<string> {
    const { user } = request;
    const authorization = user === undefined ? {} : { authorization: await this.#tokenOf(user) };
    const whole = { ...request, headers: { ...authorization, ...request.headers } };
    if (request.method === 'SOCKET') return this.#socket(whole);
    return answerText(await this.#send(whole));
  }

  close(): void {
    for (const agent of [this.#plain, ...this.#secure.values()]) agent.destroy();
  }

  async #tokenOf(user: string): Promise<string> {
    const known = this.#tokens.get(user);
    if (known !== undefined) return known;
    const { body } = await this.#send({
      method: 'POST',
      path: '/v3/auth/authenticate',
      headers: {},
      lines: Infinity,
      user: undefined,
      certificate: undefined,
      body: JSON.stringify({ name: user, password: passwordOf(user) }),
    });
    const { token = `no token: ${body}` } = JSON.parse(body) as { readonly token?: string };
    this.#tokens.set(user, token);
    return token;
  }

  async #send({
    method,
    path,
    headers,
    certificate,
    body,
    lines,
  }: GatewayRequest): Promise<HttpAnswer> {
    const { plain, secure } = this.#addresses;
    const common = {
      method,
      path,
      headers,
      host: '127.0.0.1',
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    };
    const sent =
      certificate === undefined
        ? httpRequest({ ...common, port: plain, agent: this.#plain })
        : httpsRequest({ ...common, port: secure, agent: this.#agentOf(certificate) });
    sent.end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    let text = '';
    response.setEncoding('utf8');
    for await (const chunk of response) {
      text += String(chunk);
      if (text.split('\n').length > lines) break;
    }
    return { status: response.statusCode ?? 0, headers: response.headers, body: text };
  }

  #agentOf(user: string): SecureAgent {
    const known = this.#secure.get(user);
    if (known !== undefined) return known;
    const { server, clients } = this.#addresses;
    const pair = clients.get(user);
    if (pair === undefined) throw new Error(`${user} has no certificate`);
    const agent = new SecureAgent({
      keepAlive: true,
      ca: readFileSync(server.authorityFile),
      cert: readFileSync(pair.certFile),
      key: readFileSync(pair.keyFile),
    });
    this.#secure.set(user, agent);
    return agent;
  }

  /**
   * Sends each line of the body as a WebSocket message, and waits for a response before it sends the next. Disconnects
   * after the number of responses that the request specifies.
   */
  async #socket({ path, headers, body, lines }: GatewayRequest): Promise<string> {
    const { authorization } = headers;
    const protocols = authorization === undefined ? [] : ['Bearer', authorization];
    const socket = new WebSocket(`ws://127.0.0.1:${this.#addresses.plain}${path}`, protocols);
    const messages = body.split('\n');
    const answers: string[] = [];
    const closed = new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => {
        reject(new Error(`no end of the WebSocket after ${answers.join('\n')}`));
      }, ANSWER_MS_MAX);
      socket.addEventListener('close', () => {
        clearTimeout(timer);
        resolve();
      });
    });
    const sendNext = (): void => {
      const next = messages.shift();
      if (next !== undefined) socket.send(next);
    };
    socket.addEventListener('open', sendNext);
    socket.addEventListener('message', ({ data }) => {
      answers.push(String(data));
      if (answers.length >= lines) socket.close();
      else sendNext();
    });
    await closed;
    const words = socket.protocol === '' ? 'socket' : `socket ${socket.protocol}`;
    return answerText({ status: 101, headers: {}, body: answers.join('\n') }).replace(/^.*/, words);
  }
}
