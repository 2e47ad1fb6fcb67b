/** Calls the `Host` in Node from the page. */
import type { Host } from '../host.js';

type Method = Exclude<keyof Host, symbol>;

declare function callHost(method: Method, args: unknown[]): Promise<unknown>;

export function host<Name extends Method>(
  method: Name,
  ...args: Parameters<Host[Name]>
): Promise<Awaited<ReturnType<Host[Name]>>> {
  return callHost(method, args) as Promise<Awaited<ReturnType<Host[Name]>>>;
}

export interface Started extends AsyncDisposable {
  readonly endpoint: string;
}

/** Makes what the host has started stop at the end of a test. */
export async function started(starting: Promise<string>): Promise<Started> {
  const endpoint = await starting;
  return { endpoint, [Symbol.asyncDispose]: () => host('stop', endpoint) };
}
