/** Takes the place of `test/faulty-proxy.ts` in the page, and controls a real one in Node. */
import { host } from './host.js';

export class FaultyProxy implements AsyncDisposable {
  readonly endpoint: string;

  static async open(target: string, seed: number): Promise<FaultyProxy> {
    return new FaultyProxy(await host('startProxy', target, seed));
  }

  private constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  cutAll(): Promise<void> {
    return host('cutAll', this.endpoint);
  }

  blackHole(isOn: boolean): Promise<void> {
    return host('blackHole', this.endpoint, isOn);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return host('stop', this.endpoint);
  }
}
