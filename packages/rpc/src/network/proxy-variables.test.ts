/** Goal: the proxy variables mean what they mean to a Go program. Method: tables that follow golang.org/x/net/http/httpproxy. */
import { expect, it } from 'vitest';
import { proxyFor } from './proxy-variables.js';

it.each([
  ['a.example', '', true],
  ['localhost', '', false],
  ['127.0.0.2', '', false],
  ['::1', '', false],
  ['a.example', 'b, *', false],
  ['a.example', 'EXAMPLE', false],
  ['example', 'example', false],
  ['anexample', 'example', true],
  ['example', '.example', true],
  ['a.example', '*.example', false],
  ['a.example', 'example:2379', false],
  ['a.example', 'example:2380', true],
  ['10.1.2.3', '10.0.0.0/8', false],
  ['11.1.2.3', '10.0.0.0/8,10.0.0.0/99,2.3', true],
  ['10.1.2.3', '10.1.2.3:2379', false],
  ['fd00::1', 'fd00:0::1', false],
  ['fd00::1', '[fd00::1]:2380', true],
  ['fd00::1', 'fd00::/8', false],
])('%s with NO_PROXY=%s goes through the proxy: %s', (host, NO_PROXY, expected) => {
  const proxy = proxyFor('https', { host, port: 2379 }, { HTTPS_PROXY: 'p:3128', NO_PROXY });
  expect(proxy !== undefined).toBe(expected);
});

it('takes the variable of the scheme, in upper case first', () => {
  const target = { host: 'a', port: 1 };
  expect(proxyFor('https', target, { HTTP_PROXY: 'p', ALL_PROXY: 'p' })).toBeUndefined();
  expect(proxyFor('http', target, { HTTP_PROXY: 'p', http_proxy: 'q' })?.host).toBe('p');
  expect(proxyFor('http', target, { http_proxy: 'q', no_proxy: 'a' })).toBeUndefined();
  expect(proxyFor('http', target, { HTTP_PROXY: '', http_proxy: 'https://u:p%40@[::2]' })).toEqual({
    scheme: 'https',
    host: '::2',
    port: 443,
    authorization: `Basic ${btoa('u:p@')}`,
    variable: 'http_proxy',
  });
});
