/**
 * Tests that the log names the clients that were disconnected to free memory, without flooding, and that sockets are
 * charged from when they are accepted.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { silentLogger, type LogFields } from '@kv/base';
import { MemoryBudget } from '@kv/load';
import { FakeClock } from '@kv/member/testing';
import { expect, it, vi } from 'vitest';
import { PrometheusMetrics } from '../http/prometheus.js';
import { openClientBudget } from './client-budget.js';
import { Listener } from './listener.js';

it('logs one line per shed client and second, sums up the rest, and counts all', async () => {
  const clock = new FakeClock();
  const metrics = new PrometheusMetrics({ withProcess: false });
  const counterOf = vi.spyOn(metrics, 'counterOf');
  const lines: (LogFields | undefined)[] = [];
  const clients = openClientBudget({
    limitBytes: 1000,
    clock,
    metrics,
    logger: { enabled: () => true, log: (_level, _message, fields) => lines.push(fields) },
  });
  for (let n = 0; n < 60; n++) {
    clients.budget.open({ client: `h:${n % 20}`, what: 'x', shed: () => undefined }).hold(2000);
  }
  await clock.advance(3000);
  clients.close();
  expect(lines).toHaveLength(11);
  expect(lines[0]).toMatchObject({ 'remote-addr': 'h:0', what: 'x', count: 3, bytes: 6000 });
  expect(lines[10]).toMatchObject({ 'of-other-clients': 30 });
  const shedTotal = counterOf.mock.calls.find(([name]) => name === 'kv_client_memory_shed_total');
  expect(shedTotal?.[2]()).toBe(60);
});

it('closes the oldest silent connections to admit new ones, and keeps one that is in use', async () => {
  const budget = new MemoryBudget({ limitBytes: 400 * 1024 });
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await Listener.open({
    address,
    logger: silentLogger,
    connectionsMax: 1000,
    budget,
  });
  listener.serve({ http: (_request, response) => response.end('ok') });
  const open = async () => {
    const socket = connect(listener.port, address.host).on('error', () => undefined);
    await once(socket, 'connect');
    return socket.resume();
  };
  const ask = async (socket: Awaited<ReturnType<typeof open>>): Promise<string> => {
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    return String(await once(socket, 'data'));
  };
  const used = await open();
  await ask(used);
  const closed = once(await open(), 'close');
  for (let n = 0; n < 50; n++) await open();
  await closed;
  expect(await ask(await open())).toContain('200 OK');
  expect(await ask(used)).toContain('200 OK');
  await listener.close();
  await expect.poll(() => budget.usedBytes, { timeout: 60_000 }).toBe(0);
});
