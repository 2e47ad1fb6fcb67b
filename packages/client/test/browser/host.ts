/** What the tests in the page need from Node: members, and proxies that damage connections. The page calls these methods through `page/host.ts`. */
import { Member } from '@kv/harness';
import { FaultyProxy } from '../faulty-proxy.js';
import { closeExpectingNoCrash } from '../no-crash.js';
import { ResponseDropper } from './response-dropper.js';

/** Each thing that the host has started is named by its endpoint. */
export class Host implements AsyncDisposable {
  readonly #program: string;
  readonly #servers = new Map<string, Member>();
  readonly #proxies = new Map<string, FaultyProxy>();
  readonly #droppers = new Map<string, ResponseDropper>();

  constructor(program: string) {
    this.#program = program;
  }

  async startServer(flags: readonly string[]): Promise<string> {
    // The page has another port than the member. A later `--cors` among the flags replaces this one.
    const server = await Member.start({ program: this.#program, args: ['--cors=*', ...flags] });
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
    const server = this.#servers.get(endpoint);
    this.#servers.delete(endpoint);
    if (server !== undefined) await closeExpectingNoCrash(server);
    for (const started of [this.#proxies, this.#droppers]) {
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
