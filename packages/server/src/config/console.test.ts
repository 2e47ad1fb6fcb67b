import { expect, it } from 'vitest';
import { consoleUrl } from './console.js';
import { parseConfig } from './parse-config.js';

const parse = (args: readonly string[], file = '') => parseConfig(args, {}, () => ({ text: file }));

function urlOf(args: readonly string[], file?: string) {
  const parsed = parse(args, file);
  if (parsed.type !== 'run') throw new Error(JSON.stringify(parsed));
  return consoleUrl(parsed.daemon);
}

it.each([
  ['http://127.0.0.1:1', [], 'http://127.0.0.1:1/console/'],
  ['http://[::1]:1', [], 'http://[::1]:1/console/'],
  ['unix://socket:0,http://localhost:1', [], 'http://localhost:1/console/'],
  ['http://127.0.0.1:1', ['--enable-console=false'], undefined],
  ['http://127.0.0.1:1', ['--enable-grpc-gateway=false'], undefined],
  ['http://0.0.0.0:1', [], undefined],
  ['http://127.0.0.1:1,http://192.0.2.1:1', [], undefined],
  ['http://127.0.0.1:1', ['--listen-client-http-urls=http://192.0.2.1:2'], undefined],
  [
    'http://127.0.0.1:1',
    ['--listen-client-http-urls=http://127.0.0.1:2'],
    'http://127.0.0.1:2/console/',
  ],
  ['http://0.0.0.0:1', ['--enable-console'], 'http://localhost:1/console/'],
])('the console of a member on %s with %j is at %s', (urls, flags, expected) => {
  const listening = [`--listen-client-urls=${urls}`, '--advertise-client-urls=http://localhost:1'];
  expect(urlOf([...listening, ...flags])).toBe(expected);
});

it.each([
  ['name: a', 'http://localhost:2379/console/'],
  ['enable-console: false', undefined],
])('the configuration file "%s" gives %s', (file, expected) => {
  expect(urlOf(['--config-file=f'], file)).toBe(expected);
});

it('refuses the console without the gateway', () => {
  const parsed = parse(['--enable-console', '--enable-grpc-gateway=false']);
  expect(parsed.type).toBe('problems');
  expect(JSON.stringify(parsed)).toContain('--enable-console needs --enable-grpc-gateway');
});
