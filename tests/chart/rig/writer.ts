/**
 * A client that writes a new key to every running member all the time, ready or not, and records what was acknowledged. A second cluster would
 * show as a second identity, as a revision that two writes got, or as a write that is missing later.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { request as requestHttp, type IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Rig } from './rig.js';

const PAUSE_MS = 300;
const TIMEOUT_MS = 20_000;

export interface Access {
  /** PEM texts, and a name for which the members' certificate is valid. The JSON gateway refuses a certificate with a common name. */
  readonly tls?: { ca: string; cert: string; key: string; servername: string } | undefined;
  /** The password of root. With it, the writer also checks that no member accepts a write without a login. */
  readonly password?: string | undefined;
}

interface Header {
  readonly header: { readonly revision: string };
}

const base64 = (plain: string): string => Buffer.from(plain).toString('base64');

export class Writer {
  readonly #rig: Rig;
  readonly #namespace: string;
  readonly #access: Access;
  readonly #prefix = `/written/${randomUUID()}/`;
  /** The revision of each acknowledged write, by its key in base64. */
  readonly #acknowledged = new Map<string, number>();
  readonly #identities = new Set<string>();
  readonly #violations: string[] = [];
  /** By address: the loop that writes there, and the number of the last write that succeeded. */
  readonly #loops = new Map<string, Promise<void>>();
  readonly #lastWrite = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;
  #sent = 0;

  /** Starts writing at once. */
  constructor(rig: Rig, namespace: string, access: Access = {}) {
    this.#rig = rig;
    this.#namespace = namespace;
    this.#access = access;
    this.resume();
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** The highest acknowledged revision. */
  get revision(): number {
    return [...this.#acknowledged.values()].reduce((a, b) => Math.max(a, b), 0);
  }

  resume(): void {
    this.#timer ??= setInterval(() => {
      for (const address of this.#addresses().filter((each) => !this.#loops.has(each))) {
        const loop = this.#writeTo(address).finally(() => this.#loops.delete(address));
        this.#loops.set(address, loop);
      }
    }, PAUSE_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await Promise.all(this.#loops.values());
  }

  /** A restore gives the cluster a new identity. It must keep the writes all the same. */
  expectNewIdentity(): void {
    this.#identities.clear();
  }

  /** Waits until every running member has acknowledged a write that was sent after this call. */
  progress(): Promise<void> {
    const sent = this.#sent;
    return this.#rig.until('every member acknowledges a write', () => {
      const written = this.#addresses().map((address) => this.#lastWrite.get(address) ?? 0);
      return written.length > 0 && written.every((number) => number > sent);
    });
  }

  /** Throws unless every running member has every acknowledged write at its revision, and there has been only one cluster. */
  async verify(): Promise<void> {
    const expected = [...this.#acknowledged];
    assert.deepEqual(this.#violations, []);
    assert.ok(this.#identities.size <= 1, `two clusters: ${[...this.#identities].join(', ')}`);
    const revisions = new Set(expected.map(([, revision]) => revision));
    assert.equal(revisions.size, expected.length, 'two writes got the same revision');
    assert.notEqual(this.#addresses().length, 0, 'no member is running');
    const range = { key: base64(this.#prefix), range_end: base64(`${this.#prefix}~`) };
    for (const pod of this.#rig.kubelet.addresses(this.#namespace).keys()) {
      const { kvs = [] } = await this.ask<{ kvs?: { key: string; mod_revision: string }[] }>(
        pod,
        '/v3/kv/range',
        { ...range, keys_only: true },
      );
      const stored = new Map(kvs.map((kv) => [kv.key, Number(kv.mod_revision)]));
      const lost = expected.filter(([key, revision]) => stored.get(key) !== revision);
      assert.equal(lost.length, 0, `${pod} lacks ${lost.length} of ${expected.length} writes`);
    }
  }

  /** Sends a request to the JSON gateway of a pod as root, and repeats it until it succeeds. */
  async ask<T>(pod: string, path: string, body: object): Promise<T> {
    let response: T | undefined;
    await this.#rig.until(`${pod} responds to ${path}`, async () => {
      const address = this.#rig.kubelet.addresses(this.#namespace).get(pod);
      if (address === undefined) return false;
      response = await this.#post<T>(address, path, body, await this.#logIn(address));
      return true;
    });
    return response as T;
  }

  #addresses(): readonly string[] {
    return [...this.#rig.kubelet.addresses(this.#namespace).values()];
  }

  /** Ends with the first failure. The next loop then logs in again, and asks again for the identity. */
  async #writeTo(address: string): Promise<void> {
    try {
      if (this.#access.password !== undefined) await this.#writeAnonymously(address);
      const token = await this.#logIn(address);
      for (let isFirst = true; this.#timer !== undefined; isFirst = false) {
        const number = ++this.#sent;
        const key = base64(this.#prefix + String(number));
        const { header } = await this.#post<Header>(address, '/v3/kv/put', { key }, token);
        this.#acknowledged.set(key, Number(header.revision));
        if (isFirst) await this.#noteIdentity(address);
        this.#lastWrite.set(address, number);
        await delay(PAUSE_MS);
        if (!this.#addresses().includes(address)) return;
      }
    } catch {
      await delay(PAUSE_MS);
    }
  }

  async #writeAnonymously(address: string): Promise<void> {
    const { status } = await this.#send(address, '/v3/kv/put', { key: base64('anonymous') });
    if (status === 200) this.#violations.push(`${address} accepted a write without a login`);
  }

  /** etcd and early releases have no identity. */
  async #noteIdentity(address: string): Promise<void> {
    const { status, body } = await this.#send(address, '/v3/_kv/identity/get', {});
    const { identity = '' } = status === 200 ? (JSON.parse(body) as { identity?: string }) : {};
    if (identity !== '') this.#identities.add(identity);
  }

  async #logIn(address: string): Promise<string | undefined> {
    const { password } = this.#access;
    if (password === undefined) return undefined;
    const login = { name: 'root', password };
    return (await this.#post<{ token: string }>(address, '/v3/auth/authenticate', login)).token;
  }

  async #post<T>(address: string, path: string, content: object, token?: string): Promise<T> {
    const { status, body } = await this.#send(address, path, content, token);
    if (status !== 200) throw new Error(`${path}: ${body}`);
    return JSON.parse(body) as T;
  }

  async #send(
    host: string,
    path: string,
    content: object,
    token?: string,
  ): Promise<{ status: number | undefined; body: string }> {
    const { tls } = this.#access;
    const request = tls === undefined ? requestHttp : requestHttps;
    const headers = token === undefined ? {} : { authorization: token };
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...tls, host, port: 2379, path, method: 'POST', headers, signal }, resolve)
        .on('error', reject)
        .end(JSON.stringify(content));
    });
    return { status: response.statusCode, body: await text(response) };
  }
}
