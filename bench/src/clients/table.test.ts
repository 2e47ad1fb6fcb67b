/** Goal: the table judges the medians of the rounds. Method: invented outcomes. */
import { expect, test } from 'vitest';
import type { Outcome } from './round.js';
import { clientsReport, losingCells } from './table.js';

const QUIET = { failed: 0, failedPercent: 0, leasesLost: 0, watchesEnded: 0, watchGapMs: 0 };

const rounds = (times: number[], abandonedMs?: number): Outcome[] =>
  times.map((servedAfterMs) => ({
    cells: [{ client: 'go', route: 'dns', ...QUIET, servedAfterMs }],
    abandonedMs,
  }));

test('one bad round of three loses no cell, and two do', () => {
  const etcd = rounds([0, 1000, 2000]);
  expect(losingCells([{ fault: 'cut', ours: rounds([0, 3000, Infinity]), etcd }])).toEqual([]);
  const result = { fault: 'cut', ours: rounds([0, Infinity, Infinity]), etcd };
  expect(losingCells([result])).toEqual(['cut: go, dns: service']);
  expect(clientsReport([result])).toMatch(/\| go, dns .* never \/ 1\.0 \| service \|/);
});

test('an abandoned lease must expire within three TTLs, also without etcd', () => {
  const losing = (ms: number): string[] =>
    losingCells([{ fault: 'pauses', ours: rounds([0], ms), etcd: [] }]);
  expect(losing(45_000)).toEqual([]);
  expect(losing(Infinity)).toEqual(['pauses: the abandoned lease']);
});
