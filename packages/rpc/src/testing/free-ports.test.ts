// Goal: no port is handed out twice, even before anything listens on it. Method: request so many that random choice
// would repeat some.
import { expect, it } from 'vitest';
import { freePorts } from './free-ports.js';

it('gives no port twice', async () => {
  const ports = [...(await freePorts(300)), ...(await freePorts(300))];
  expect(new Set(ports).size).toBe(600);
});
