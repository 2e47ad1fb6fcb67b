/** Goal: `top` adds up members correctly, and prints names from a server as text. */
import type { TrafficCounts, TrafficResponse } from '@kv/proto/top';
import { expect, test } from 'vitest';
import { frameJson, frameLines, limitThatFits, type Frame } from '../src/commands/top/frame.js';
import { remainder, trafficView } from '../src/top/rates.js';

const NONE: TrafficCounts = {
  reads: 0n,
  readBytes: 0n,
  writes: 0n,
  writtenBytes: 0n,
  events: 0n,
  eventBytes: 0n,
  watchers: 0n,
};

/** Each name is both a prefix and a user. */
function response(
  memberId: bigint,
  durationMs: bigint,
  rows: Record<string, Partial<TrafficCounts>>,
): TrafficResponse {
  const entries = Object.entries(rows).map(([name, row]) => [name, { ...NONE, ...row }] as const);
  const total = { ...NONE };
  for (const [, counts] of entries) {
    for (const name of Object.keys(NONE) as (keyof TrafficCounts)[]) total[name] += counts[name];
  }
  return {
    header: { clusterId: 1n, memberId, revision: 1n, raftTerm: 1n },
    durationMs,
    total,
    prefixes: entries.map(([name, counts]) => ({ prefix: Buffer.from(name), counts })),
    clients: entries.map(([user, counts]) => ({ user, host: '10.0.0.1', counts })),
    sampled: false,
    restricted: false,
  };
}

function frameOf(rows: Record<string, Partial<TrafficCounts>>): Frame {
  const traffic = trafficView([response(1n, 1000n, rows)]);
  return {
    time: new Date(0),
    intervalMs: 1000,
    members: 1,
    traffic,
    space: undefined,
    problems: [],
  };
}

test('rates use the duration of each member, and a member counts once', () => {
  const first = response(1n, 2000n, { a: { reads: 10n, watchers: 3n }, b: { writes: 40n } });
  const second = response(2n, 500n, { a: { reads: 1n, watchers: 1n } });
  const view = trafficView([first, second, second]);
  expect(view.total).toMatchObject({ reads: 7, writes: 20, watchers: 4 });
  expect(view.prefixes).toMatchObject([{ prefix: 'b' }, { prefix: 'a', reads: 7, watchers: 4 }]);
  expect(trafficView([first], 'watchers').clients).toMatchObject([{ user: 'a' }, { user: 'b' }]);
  expect(remainder(view.total, view.prefixes)).toBeUndefined();
  expect(remainder(view.total, view.prefixes.slice(1))).toMatchObject({ reads: 0, writes: 20 });
});

test('a frame shows the heaviest rows and what is left', () => {
  const frame = frameOf({ '/a/': { reads: 1500n, readBytes: 2_500_000n }, '': { writes: 2n } });
  expect(frameLines(frame, 1)).toEqual([
    '1970-01-01T00:00:00Z, 1 member over 1 s',
    '',
    ' READS/s WRITES/s     IN/s    OUT/s WATCHERS EVENTS/s  PREFIX',
    '    1500        0      0 B   2.5 MB        0        0  /a/',
    '       0        2      0 B      0 B        0        0  (other)',
    '    1500        2      0 B   2.5 MB        0        0  (total)',
    '',
    ' READS/s WRITES/s     IN/s    OUT/s WATCHERS EVENTS/s  CLIENT',
    '    1500        0      0 B   2.5 MB        0        0  /a/ at 10.0.0.1',
    '       0        2      0 B      0 B        0        0  (other)',
  ]);
});

test('a frame is cut to the height of the terminal', () => {
  const frame = frameOf(
    Object.fromEntries(Array.from({ length: 99 }, (_, n) => [`k${n}`, { reads: 1n }])),
  );
  expect(frameLines(frame, limitThatFits(frame, 25)).length).toBe(24);
});

test('escape sequences in prefixes and user names stay text', () => {
  const name = '\x1b]0;x\x07\u009b2J\u202e\n\x7f';
  const frame = frameOf({ [name]: { reads: 1n }, '(total)': { reads: 1n } });
  const lines = frameLines(frame, 9);
  expect(lines.join('') + frameJson(frame, 9)).toMatch(/^[ -~]+$/);
  const shown = String.raw`"\x1b]0;x\a\u009b2J\u202e\n\x7f"`;
  expect(lines.filter((line) => line.includes(shown))).toHaveLength(2);
  expect(lines.filter((line) => line.endsWith('  (total)'))).toHaveLength(1);
  expect(JSON.parse(frameJson(frame, 1))).toMatchObject({
    prefixes: [{ prefix: name, prefixBase64: Buffer.from(name).toString('base64') }],
    clients: [{ user: name }],
  });
});
