// Goal: a port is given once, also while nobody listens on it. Method: so many that chance alone would give some twice.
import { expect, it } from 'vitest';
import { freePorts } from './free-ports.js';

it('gives no port twice', async () => {
  const ports = [...(await freePorts(300)), ...(await freePorts(300))];
  expect(new Set(ports).size).toBe(600);
});
