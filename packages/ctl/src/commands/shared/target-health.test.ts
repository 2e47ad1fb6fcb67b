/** Goal: `move-leader` names the sickness of its target, and says nothing if it learns of none. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, vi } from 'vitest';
import type { TlsConfig } from '../../connect/config.js';
import { unhealthyTargetHint } from './target-health.js';

it('gives a hint only for a target that reports a cause', async () => {
  let page =
    'kv_server_health_state{state="sick"} 1\nkv_server_health_cause{cause="disk-slow"} 1\n';
  await using server = createServer((_, response) => response.end(page)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const clientURLs = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const call = vi.fn().mockResolvedValue({ members: [{ ID: 10n, clientURLs }] });
  const tls = { cert: '', key: '', cacert: '' } as TlsConfig;
  const hint = (id: bigint) => unhealthyTargetHint({ call }, { tls }, id);
  expect(await hint(10n)).toContain('Member a is sick (disk-slow)');
  expect(await hint(11n)).toBeUndefined();
  page = 'kv_server_health_state{state="healthy"} 1\nkv_server_health_cause{cause="disk-slow"} 0\n';
  expect(await hint(10n)).toBeUndefined();
  call.mockRejectedValue(new Error('refused'));
  expect(await hint(10n)).toBeUndefined();
});
