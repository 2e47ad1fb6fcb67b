/**
 * A client of one endpoint's JSON gateway. It never fails over and never repeats a request, so each response can be attributed to one
 * machine. It logs in when the member asks for that, because a member that has founded a new cluster has no users.
 */
import { readFileSync } from 'node:fs';
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent, request as httpsRequest } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { TlsFiles } from '@kv/harness';

export type Login = Readonly<Record<'name' | 'password', string>>;

export const ROOT: Login = { name: 'root', password: 'secret' };

const CALL_MS = 8000;
const NEEDS_LOGIN = /user name is empty|invalid auth token|revision of auth store is old/;

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly mod_revision: string;
}

export interface ListedMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

export interface ListedQuota {
  readonly prefix: string;
  readonly counting?: boolean;
  readonly used_bytes?: string;
  readonly used_keys?: string;
}

/** The fields of all responses that the campaign reads. */
export interface Response {
  readonly header?: { readonly cluster_id?: string; readonly revision?: string };
  readonly kvs?: readonly KeyValue[];
  readonly responses?: readonly { readonly response_range?: Response }[];
  readonly members?: readonly ListedMember[];
  readonly events?: readonly { readonly kv: KeyValue }[];
  readonly quotas?: readonly ListedQuota[];
  readonly canceled?: boolean;
  readonly token?: string;
}

export const encode = (plain: string): string => Buffer.from(plain).toString('base64');
export const decode = (encoded: string): string => Buffer.from(encoded, 'base64').toString();
/** The gateway writes IDs in decimal, and logs and `kvctl` in hexadecimal. */
export const hexOf = (id: string): string => BigInt(id).toString(16);

export class Gateway {
  hasWrittenWithoutLogin = false;
  readonly #url: string;
  readonly #agent: Agent;
  readonly #login: Login;
  #token: string | undefined;

  constructor(url: string, tls: TlsFiles | undefined, login: Login) {
    this.#login = login;
    this.#url = url;
    this.#agent = tls
      ? new TlsAgent({
          keepAlive: true,
          ca: readFileSync(tls.authorityFile),
          cert: readFileSync(tls.certFile),
          key: readFileSync(tls.keyFile),
        })
      : new Agent({ keepAlive: true });
  }

  /** Rejects with the member's error, or with that of the connection. */
  async call(path: string, body: object, ms = CALL_MS): Promise<Response> {
    try {
      return await this.#call(path, body, ms);
    } catch (error) {
      // After a restore, a member waits for the log index in an old token, so a timeout can be due to the token too.
      this.#token = undefined;
      if (!NEEDS_LOGIN.test(String(error))) throw error;
      this.#token = (await this.#call('auth/authenticate', this.#login, ms)).token;
      return this.#call(path, body, ms);
    }
  }

  /** Yields the responses of a watch until its stream ends. */
  async *watch(request: object, signal: AbortSignal): AsyncGenerator<Response> {
    const response = await this.#post('watch', { create_request: request }, signal);
    const lines = createInterface({ input: response });
    response.on('close', () => {
      lines.close();
    });
    try {
      for await (const line of lines) {
        const { result } = JSON.parse(line) as { readonly result?: Response };
        if (result === undefined) return;
        yield result;
      }
    } finally {
      response.on('error', () => undefined).destroy();
    }
  }

  forgetToken(): void {
    this.#token = undefined;
  }

  close(): void {
    this.#agent.destroy();
  }

  async #call(path: string, body: object, ms: number): Promise<Response> {
    const isAnonymous = this.#token === undefined;
    const response = await this.#post(path, body, AbortSignal.timeout(ms));
    const content = await text(response);
    if (response.statusCode !== 200) throw new Error(content);
    if (isAnonymous && path === 'kv/txn') this.hasWrittenWithoutLogin = true;
    return JSON.parse(content) as Response;
  }

  #post(path: string, body: object, signal: AbortSignal): Promise<IncomingMessage> {
    const send = this.#agent instanceof TlsAgent ? httpsRequest : httpRequest;
    const headers = this.#token === undefined ? {} : { authorization: this.#token };
    const options = { method: 'POST', agent: this.#agent, headers, signal };
    return new Promise((resolve, reject) => {
      send(`${this.#url}/v3/${path}`, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }
}
