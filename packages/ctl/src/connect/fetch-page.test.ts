/** Checks that a page arrives with timeouts that Node's timers do not accept. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import type { ClientConfig } from './config.js';
import { fetchPage } from './fetch-page.js';

const tls = { cert: '', key: '', cacert: '' } as ClientConfig['tls'];

it.each([60_000.5, 720 * 3_600_000, 8760 * 3_600_000])(
  'fetches a page with a timeout of %d ms',
  async (timeoutMs) => {
    await using server = createServer((_, response) => response.end('page'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    expect(await fetchPage(url, { tls }, timeoutMs)).toEqual({ status: 200, text: 'page' });
  },
);
