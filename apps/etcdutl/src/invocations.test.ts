/**
 * Goal: kvutl answers as etcdutl 3.7.1. Method: each command line runs here, and is compared with what the real program answered: output,
 * errors and exit code. `UPDATE_TESTDATA=1` asks the real program again (`REF` names its folder). Lines of the log are left out: they name
 * places in a source.
 */
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Io } from '@kv/ctl';
import { etcdPath } from '@kv/harness';
import { afterAll, expect, test } from 'vitest';
import { run } from './run.js';

const testdata = fileURLToPath(new URL('../testdata/', import.meta.url));
const answersPath = join(testdata, 'answers.json');
const digestBytes = 32;

/** `{backup}`: a snapshot of etcd; `{raw}`: the same without its digest; `{dir}`: a data directory; `{new}`, `{none}`: nothing is there. */
const scratch = mkdtempSync(join(tmpdir(), 'kvutl-test-'));
afterAll(() => {
  rmSync(scratch, { recursive: true });
});

function prepare(): void {
  rmSync(scratch, { recursive: true });
  const snap = join(scratch, 'dir/member/snap');
  mkdirSync(snap, { recursive: true });
  const raw = join(scratch, 'raw');
  copyFileSync(join(testdata, 'backup.db'), join(scratch, 'backup'));
  copyFileSync(join(testdata, 'backup.db'), raw);
  truncateSync(raw, readFileSync(raw).length - digestBytes);
  copyFileSync(raw, join(snap, 'db'));
}

const formats = ['simple', 'json', 'fields', 'table', 'protobuf', 'yaml'];
const commands = ['snapshot status', 'snapshot restore', 'hashkv', 'defrag', 'migrate', 'version'];
const restore = 'snapshot restore {backup} --data-dir {new}';

const lines: readonly string[] = [
  ...formats.flatMap((format) => [
    `snapshot status {backup} -w ${format}`,
    `snapshot status {raw} --write-out=${format}`,
    `snapshot status {none} -w ${format}`,
    `hashkv {backup} -w ${format}`,
    `hashkv {none} -w ${format}`,
  ]),
  ...['2', '7', '8', '12', '300', '-1'].map((rev) => `hashkv {raw} --rev ${rev}`),
  'hashkv {dir}/member/snap/db',
  ...['snapshot', ...commands, 'completion'].flatMap((command) => [
    `${command} --help`,
    `help ${command}`,
    `${command} --nothing`,
    `${command} -x`,
    `${command} --timeout`,
    `${command} --timeout never`,
    `${command} --=3`,
    `${command} ---`,
    `${command} -w`,
    `${command} -wq -h`,
    `${command} --timeout=1 -h`,
    `${command} -hx`,
    `${command} --help=maybe`,
  ]),
  '',
  'nothing',
  'snapsho',
  'help nothing',
  'help snapshot nothing',
  '-h',
  'migrat -h',
  'h',
  'v',
  'def -h',
  'sna stat -h',
  'snapshot nothing',
  'snapshot save',
  'hash',
  'list-bucket',
  'snapshot status',
  'snapshot status a b',
  'hashkv',
  'hashkv a b',
  'hashkv --rev',
  'hashkv --rev x {backup}',
  'hashkv --rev 9999999999999999999 {backup}',
  'defrag',
  'defrag --data-dir',
  'defrag --data-dir {none}',
  'defrag --data-dir {dir}',
  'defrag x --data-dir {dir}',
  'completion',
  'completion a',
  'completion bash zsh',
  'completion tcsh',
  ...['3', '3.7.1', '3.x', 'a.b', '', '3.4', '2.9', '3.7'].map(
    (version) => `migrate --data-dir {dir} --target-version=${version}`,
  ),
  'migrate --data-dir {none} --target-version 3.6',
  'migrate --data-dir {dir}',
  'migrate --target-version 3.6',
  'snapshot restore',
  'snapshot restore a b',
  `${restore} --bump-revision 5`,
  `${restore} --mark-compacted --bump-revision=0`,
  `${restore} --bump-revision=-1`,
  `${restore} --mark-compacted=maybe`,
  `${restore} --name other`,
  restore,
  `${restore} --name=default`,
  'snapshot restore {raw} --data-dir {new}',
  'snapshot restore {raw} --data-dir {new} --skip-hash-check',
  'snapshot restore {backup} --data-dir {dir}',
  'snapshot restore {backup} --data-dir {backup}',
  `${restore} --wal-dir {dir}`,
  'snapshot restore {none} --data-dir {new}',
  `${restore} --bump-revision 1000 --mark-compacted`,
  ...[
    'default=nothing',
    'default=ftp://a:1',
    'default=http://a',
    'default=http://localhost:2380,b=http://localhost:2380',
    'default=http://127.0.0.2:2380',
    'a',
    '',
  ].map((cluster) => `${restore} --initial-cluster=${cluster}`),
  ...[
    'nothing',
    'http://localhost:2380/x',
    'http://127.0.0.3:2380',
    'http://localhost:2380,http://127.0.0.3:2380',
  ].map((urls) => `${restore} --initial-advertise-peer-urls=${urls}`),
];

interface Answer {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const named = (line: string): string =>
  line.replace(/\{(\w+)\}/g, (_, name: string) => join(scratch, name));
const words = (line: string): readonly string[] => (line === '' ? [] : line.split(' ').map(named));

/** Without lines of the log and traces, and without the folder's name. */
const plain = (text: string): string =>
  text
    .split('\n')
    .filter((line) => !/^\d{4}-\d\d-\d\dT/.test(line))
    .join('\n')
    .replaceAll(scratch, '{}')
    .replace(/\n*(panic: |goroutine )[^]*/, '');

function askEtcdutl(line: string): Answer {
  const program = etcdPath('etcdutl');
  const { status, stdout, stderr } = spawnSync(program, words(line), { encoding: 'utf8' });
  return { code: status ?? -1, stdout: plain(stdout), stderr: plain(stderr) };
}

/** What is ours has a title of its own in help, a line in `version`, and one after some errors. Only we bump by default. */
const shared = (text: string): string =>
  text
    .replace('after restore (default 1000000000)', 'after restore')
    .replace(/\nBeyond etcdutl:\n(?: {2}.*\n)+/, '')
    .replace(/^(?:kvutl version|Hint): .*\n(?:Git SHA: .*\n)?/m, '');

async function ask(line: string): Promise<Answer> {
  const written = { stdout: '', stderr: '' };
  const text = (bytes: string | Uint8Array): string =>
    Buffer.from(bytes as string, 'latin1').toString();
  const io = {
    stdout: (bytes: string | Uint8Array) => (written.stdout += text(bytes)),
    stderr: (bytes: string) => (written.stderr += text(bytes)),
  } as unknown as Io;
  const code = await run(words(line), io);
  return { code, stdout: shared(plain(written.stdout)), stderr: shared(plain(written.stderr)) };
}

const isUpdate = process.env['UPDATE_TESTDATA'] === '1';
const answers = new Map<string, Answer>(
  isUpdate
    ? []
    : Object.entries(JSON.parse(readFileSync(answersPath, 'utf8')) as Record<string, Answer>),
);

test(
  `${lines.length} command lines are answered as by etcdutl`,
  { timeout: isUpdate ? 900_000 : 120_000 },
  async () => {
    expect(new Set(lines).size).toBe(lines.length);
    if (isUpdate) {
      for (const line of lines) {
        prepare();
        answers.set(line, askEtcdutl(line));
      }
      writeFileSync(answersPath, `${JSON.stringify(Object.fromEntries(answers), undefined, 1)}\n`);
    }
    for (const line of lines) {
      prepare();
      expect.soft(await ask(line), line).toEqual(answers.get(line));
    }
  },
);
