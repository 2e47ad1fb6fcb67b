/** Sends the requests that a kubelet, a load balancer or Prometheus would send. */
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure, type RequestOptions } from 'node:https';
import { text } from 'node:stream/consumers';
import { eventually } from '@kv/harness';
import { expect } from 'vitest';

export async function probe(
  url: string,
  tls: RequestOptions = {},
): Promise<{ readonly status: number | undefined; readonly body: string }> {
  const options = { ...tls, agent: false, signal: AbortSignal.timeout(100_000) };
  const request = (url.startsWith('https') ? getSecure : getPlain)(url, options);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

/** Waits until the member at this URL reports the phase and the reason, and checks that it is alive and not ready then. */
export async function expectWaiting(
  url: string,
  phase: string,
  reason: RegExp,
  tls?: RequestOptions,
): Promise<void> {
  await eventually(async () => {
    const report: unknown = JSON.parse((await probe(`${url}/_kv/waiting`, tls)).body);
    expect(report).toMatchObject({ phase, reason: expect.stringMatching(reason) as string });
  });
  expect(await probe(`${url}/livez`, tls)).toEqual({ status: 200, body: 'ok\n' });
  expect((await probe(`${url}/health`, tls)).status).toBe(503);
  const ready = await probe(`${url}/readyz?exclude=linearizable_read`, tls);
  expect(ready.status).toBe(503);
  expect(ready.body).toContain(`[-]serving failed: ${phase}: `);
  expect((await probe(`${url}/metrics`, tls)).body).toContain(
    `kv_server_waiting{phase="${phase}"} 1`,
  );
}
