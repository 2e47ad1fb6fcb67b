import type { MemberId } from '@kv/member';
import { expect, it } from 'vitest';
import { MovedPeers } from './moved-peers.js';

it('dials a new URL until the member list has had it, and follows the list from then on', () => {
  const moved = new MovedPeers('a1=https://new:2380,b2=https://[::1]:2380');
  const urlsOf = (id: bigint, url: string): readonly string[] =>
    moved.urlsOf(id as MemberId, [url]);
  expect(urlsOf(0xa1n, 'https://old:2380')).toEqual(['https://new:2380']);
  expect(urlsOf(0xb2n, 'https://old:2380')).toEqual(['https://[::1]:2380']);
  expect(urlsOf(0xc3n, 'https://old:2380')).toEqual(['https://old:2380']);
  expect(urlsOf(0xa1n, 'https://new:2380')).toEqual(['https://new:2380']);
  expect(urlsOf(0xa1n, 'https://third:2380')).toEqual(['https://third:2380']);
});
