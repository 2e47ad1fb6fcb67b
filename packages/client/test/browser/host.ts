/** What the tests in the page need from Node: members, and proxies that damage connections. The page calls these methods through `page/host.ts`. */
import { FaultyProxy } from '../faulty-proxy.js';
import { TestServer, type Binary } from '../reference.js';
import { ResponseDropper } from './response-dropper.js';

/** Each thing that the host has started is named by its endpoint. */
export class Host implements AsyncDisposable {
  readonly #binary: Binary;
  readonly #servers = new Map<string, TestServer>();
  readonly #proxies = new Map<string, FaultyProxy>();
  readonly #droppers = new Map<string, ResponseDropper>();

  constructor(binary: Binary) {
    this.#binary = binary;
  }

  async startServer(flags: readonly string[]): Promise<string> {
    const server = await TestServer.start(this.#binary, flags);
    this.#servers.set(server.endpoint, server);
    return server.endpoint;
  }

  async killServer(endpoint: string): Promise<void> {
    await this.#servers.get(endpoint)?.kill();
  }

  async restartServer(endpoint: string): Promise<void> {
    await this.#servers.get(endpoint)?.start();
  }

  async startProxy(target: string, seed: number): Promise<string> {
    const proxy = await FaultyProxy.open(target, seed);
    this.#proxies.set(proxy.endpoint, proxy);
    return proxy.endpoint;
  }

  cutAll(endpoint: string): void {
    this.#proxies.get(endpoint)?.cutAll();
  }

  blackHole(endpoint: string, isOn: boolean): void {
    this.#proxies.get(endpoint)?.blackHole(isOn);
  }

  async startDropper(target: string): Promise<string> {
    const dropper = await ResponseDropper.open(target);
    this.#droppers.set(dropper.endpoint, dropper);
    return dropper.endpoint;
  }

  dropNextResponse(endpoint: string): void {
    this.#droppers.get(endpoint)?.dropNext();
  }

  sentThrough(endpoint: string): string {
    return this.#droppers.get(endpoint)?.sent ?? '';
  }

  async stop(endpoint: string): Promise<void> {
    for (const started of [this.#servers, this.#proxies, this.#droppers]) {
      const one = started.get(endpoint);
      started.delete(endpoint);
      await one?.[Symbol.asyncDispose]();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const started of [this.#droppers, this.#proxies, this.#servers]) {
      for (const endpoint of started.keys()) await this.stop(endpoint);
    }
  }
}
