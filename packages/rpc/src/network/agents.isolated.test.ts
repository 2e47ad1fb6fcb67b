/** Goal: HTTP requests go through the proxy of the environment, and TLS still ends at the target. Method: real servers behind a test proxy. */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { startHttpProxy } from '../testing/http-proxy.js';
import { selfSigned } from '../testing/self-signed.js';
import { httpAgent } from './agents.js';
import { proxyFor } from './proxy-variables.js';
import { openTunnel } from './tunnel.js';

const pair = selfSigned('member');
const trusting = { ca: pair.cert, servername: 'localhost' };
const echo: http.RequestListener = (request, response) => response.end(request.url);

afterEach(() => {
  vi.unstubAllEnvs();
});

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function behindProxy(variable: string, login: string): Promise<readonly string[]> {
  const proxy = await startHttpProxy('user:secret');
  onTestFinished(() => {
    proxy.close();
  });
  vi.stubEnv(variable, `http://${login}@${proxy.address}`).stubEnv('NO_PROXY', 'other.test');
  return proxy.requests;
}

async function get(url: string, options: https.RequestOptions = {}): Promise<string> {
  const isSecure = url.startsWith('https:');
  const request = (isSecure ? https : http).get(url, { ...options, agent: httpAgent(isSecure) });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  return text(response);
}

it('sends the whole URL of a request without TLS to the proxy', async () => {
  const requests = await behindProxy('HTTP_PROXY', 'user:secret');
  const url = `http://member.test:${await portOf(http.createServer(echo))}/a?b`;
  expect(await get(url)).toBe('/a?b');
  expect(requests).toEqual([`GET ${url}`]);
});

it('tunnels TLS, and verifies the target whatever NODE_TLS_REJECT_UNAUTHORIZED says', async () => {
  const requests = await behindProxy('HTTPS_PROXY', 'user:secret');
  const authority = `member.test:${await portOf(https.createServer(pair, echo))}`;
  expect(await get(`https://${authority}/a`, trusting)).toBe('/a');
  expect(requests).toEqual([`CONNECT ${authority}`]);
  await expect(get(`https://${authority}/`, { ca: pair.cert })).rejects.toThrow('altnames');
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  await expect(get(`https://${authority}/`)).rejects.toThrow('self-signed');
});

it('names the proxy, its refusal and the remedy, but not the password', async () => {
  await behindProxy('HTTPS_PROXY', 'user:wrong');
  await expect(get('https://member.test:1/')).rejects.toThrow(
    /^cannot reach member.test:1 through the proxy 127.0.0.1:\d+ that HTTPS_PROXY names: it responded with 407 [\w ]+\. To connect directly, add member.test to NO_PROXY$/,
  );
});

it('keeps the bytes of the target that arrive with the response of the proxy', async () => {
  const eager = createServer((socket) =>
    socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\n\r\nfirst')),
  );
  const target = { host: 'member.test', port: 1 };
  const proxy = proxyFor('https', target, { HTTPS_PROXY: `127.0.0.1:${await portOf(eager)}` });
  expect(proxy && (await text(await openTunnel(proxy, target)))).toBe('first');
});

it('stops waiting for a silent proxy when the agent is destroyed', async () => {
  const silent = createServer((socket) => socket.resume());
  vi.stubEnv('HTTPS_PROXY', `127.0.0.1:${await portOf(silent)}`).stubEnv('NO_PROXY', 'other.test');
  const agent = httpAgent(true);
  const failure = once(https.get('https://member.test:1/', { agent }), 'error');
  await once(silent, 'connection');
  agent.destroy();
  expect(String(await failure)).toContain('the attempt was cancelled');
});
