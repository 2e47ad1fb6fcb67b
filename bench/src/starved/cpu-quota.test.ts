import { expect, it } from 'vitest';
import { CpuQuota } from './cpu-quota.js';

it('throttles a process for the rest of the period once it has used its quota', () => {
  const quota = new CpuQuota(5, 100, 0);
  expect(quota.charge(4, 10)).toBe(true);
  expect(quota.charge(1, 20)).toBe(false);
  expect(quota.charge(0, 99)).toBe(false);
  expect(quota.charge(0, 100)).toBe(true);
});

it('takes an overrun from the next periods, and saves no unused time', () => {
  const quota = new CpuQuota(5, 100, 0);
  expect(quota.charge(12, 20)).toBe(false);
  expect(quota.charge(0, 100)).toBe(false);
  expect(quota.charge(0, 200)).toBe(true);
  expect(quota.charge(0, 1000)).toBe(true);
  expect(quota.charge(5, 1010)).toBe(false);
});
