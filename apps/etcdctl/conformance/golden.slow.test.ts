/**
 * kvctl must answer like etcdctl 3.7.1, to the byte. What etcdctl answers is recorded in `golden/`, so that no etcd is needed. With
 * `KV_EFFORT=2`, the records are also checked against etcd itself. `pnpm record` writes them anew from the reference.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { DAEMON, etcdPath, need, needs } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { meantDifferences } from './differences.js';
import { formatGolden, parseGolden, type Entry } from './golden.js';
import { answers, etcdctl, kvctl } from './programs.js';
import { scenes, type Scene } from './scenes.js';

const isRecording = process.env['UPDATE_TESTDATA'] === '1';
/** Later differences often follow from the first ones. */
const shownMax = 5;
/** kvctl adds this line to a downgrade only on our server, so the records lack it. */
const STORE_WARNING = /\n! Warning: etcd cannot open the store .*"kvutl export".*/;
/** Built with Go 1.27, etcdctl adds this to an error. etcd's own release, built with Go 1.26, does not. */
const KEY_PARSERS_DETAIL = /(?<=tls: failed to parse private key): asn1: .*/;

const needsReference = needs(isRecording ? undefined : need.longRun(), need.etcd());

const fileOf = ({ name }: Scene): string =>
  fileURLToPath(new URL(`golden/${name}.txt`, import.meta.url));

function expectGolden(scene: Scene, entries: readonly Entry[]): void {
  const golden = parseGolden(readFileSync(fileOf(scene), 'utf8'));
  const wrong = entries
    .map(({ text }, i) => ({ text, golden: golden[i] }))
    .filter(({ text, golden: expected }) => text !== expected)
    .slice(0, shownMax);
  expect(wrong.map(({ text }) => text)).toEqual(wrong.map(({ golden: expected }) => expected));
  expect(golden).toHaveLength(entries.length);
}

describe.each(scenes)('$name', { timeout: 600_000 }, (scene) => {
  test('kvctl on etcd, and etcdctl, answer as recorded', needsReference, async () => {
    const [theirs, ours] = await Promise.all([
      answers(etcdctl, etcdPath(), scene),
      answers(kvctl, etcdPath(), scene),
    ]);
    const meant = ours.filter(({ title }) => meantDifferences.has(title));
    const expected = theirs.map(
      (entry) =>
        meant.find(({ title }) => title === entry.title) ?? {
          ...entry,
          text: entry.text.replace(KEY_PARSERS_DETAIL, ''),
        },
    );
    if (isRecording) writeFileSync(fileOf(scene), formatGolden(expected));
    expectGolden(scene, expected);
    expectGolden(scene, ours);
    expect(theirs.filter((entry) => meant.some(({ text }) => text === entry.text))).toEqual([]);
  });

  test('kvctl on our server answers as recorded', async () => {
    const entries = await answers(kvctl, DAEMON, scene);
    const downgrades = entries.filter(({ text }) =>
      /^\| Downgrade (enable|validate) success/m.test(text),
    );
    expect(downgrades.filter(({ text }) => !STORE_WARNING.test(text))).toEqual([]);
    expectGolden(
      scene,
      entries.map((entry) => ({ ...entry, text: entry.text.replace(STORE_WARNING, '') })),
    );
  });
});
