import { expect, it } from 'vitest';
import { withPublished } from './addresses.js';

const PUBLISHED = ['https://a:1', 'http://b:1', 'https://c:1', 'https://localhost:1', 'nonsense'];

it('sends credentials to no published URL that lacks TLS or leads to this machine', () => {
  expect(withPublished(['https://a:1'], PUBLISHED)).toEqual(['https://a:1', 'https://c:1']);
});

it('uses such URLs if the operator has given one of their kind', () => {
  expect(withPublished(['http://127.0.0.1:1'], PUBLISHED)).toEqual([
    'http://127.0.0.1:1',
    ...PUBLISHED.slice(0, -1),
  ]);
});
