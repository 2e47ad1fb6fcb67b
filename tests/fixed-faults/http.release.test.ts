/** Goal: the HTTP routes treat origins, parameters, headers and paths as the standards and etcd do. */
import { Member } from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';
import { daemonPath, put, startMember } from './programs.js';

const member = await Member.start({ program: daemonPath });
afterAll(() => member.close());

it('--cors can name a site on its default port', async () => {
  const origin = 'https://app.example';
  const { clientUrl } = await startMember(testFolder(), [`--cors=${origin}`]);
  const response = await fetch(`${clientUrl}/version`, { headers: { origin } });
  expect(response.headers.get('access-control-allow-origin')).toBe(origin);
});

it('a DELETE with prefix=false deletes only the key itself', async () => {
  await put(member, 'x', 'deleted');
  await put(member, 'xy', 'kept');
  await fetch(`${member.clientUrl}/kv/x?prefix=false`, { method: 'DELETE' });
  expect((await fetch(`${member.clientUrl}/kv/x`)).status).toBe(404);
  expect((await fetch(`${member.clientUrl}/kv/xy`)).status, 'the status of the longer key').toBe(
    200,
  );
});

it('a PUT with Content-Range does not store the fragment', async () => {
  await put(member, 'k', 'whole');
  const headers = { 'content-range': 'bytes 0-1/5' };
  await fetch(`${member.clientUrl}/kv/k`, { method: 'PUT', headers, body: 'WH' });
  expect(await (await fetch(`${member.clientUrl}/kv/k`)).text()).toBe('whole');
});

it('a path with a doubled slash leads to the clean path', async () => {
  expect((await fetch(`${member.clientUrl}//version`)).status).toBe(200);
});

it("a scraper that prefers OpenMetrics gets Prometheus' text format", async () => {
  const accept = 'application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5';
  const response = await fetch(`${member.clientUrl}/metrics`, { headers: { accept } });
  expect(response.headers.get('content-type')).toMatch(/^text\/plain/);
});
