import { expect, test } from 'vitest';
import { isLocal } from '../src/doctor/judge/urls.js';

test("a URL's credentials are not taken for its host", () => {
  expect(isLocal('http://user:password@127.0.0.1:2380')).toBe(true);
  expect(isLocal('http://127.0.0.1:password@10.0.0.1:2380')).toBe(false);
});
