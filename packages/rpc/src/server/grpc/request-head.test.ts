/** Goal: a refusal quotes the request as grpc-go does. */
import { expect, it } from 'vitest';
import { parseRequestHead } from './request-head.js';
import { Routes } from './routes.js';

it('a path that is UTF-8 is quoted as that', () => {
  const routes = new Routes([{ name: 's', methods: {} }], undefined);
  const path = Buffer.from('/s/é').toString('latin1');
  const fields = Object.entries({
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    'content-type': 'application/grpc',
  }).map(([name, value]) => ({ name, value }));
  expect(parseRequestHead(fields, routes)).toMatchObject({
    type: 'refused',
    message: 'unknown method é for service s',
  });
});
