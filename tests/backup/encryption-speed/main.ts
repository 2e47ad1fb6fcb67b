/**
 * Times backups and restores of one store with and without encryption, and prints the medians. The two kinds take turns.
 *
 *     node tests/backup/encryption-speed/main.ts --mib=1024 --rounds=3
 *
 * It needs about five times the size of the store in TMPDIR.
 */
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { newKeyPair } from '@kv/age';
import { DaemonProcess, KVCTL, KVUTL, memberArgs, succeed, temporaryDirectory } from '@kv/harness';

const WRITERS = 16;
const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '1024' },
    rounds: { type: 'string', default: '3' },
    'value-bytes': { type: 'string', default: '10240' },
  },
});
const [mib = 0, rounds = 0, valueBytes = 0] = [
  values.mib,
  values.rounds,
  values['value-bytes'],
].map(Number);
if (![mib, rounds, valueBytes].every((n) => Number.isInteger(n) && n > 0)) {
  throw new Error('--mib, --rounds and --value-bytes must be positive integers');
}

const directory = temporaryDirectory();
const at = (name: string): string => join(directory.path, name);
const { identity, recipient } = await newKeyPair();
const times = new Map<string, { readonly plain: number[]; readonly encrypted: number[] }>();

async function withMember(
  flags: readonly string[],
  work: (daemon: DaemonProcess, address: string) => Promise<void>,
): Promise<void> {
  const quota = `--quota-backend-bytes=${(4 * mib + 1024) * 2 ** 20}`;
  const daemon = new DaemonProcess({ args: memberArgs(at('data'), quota, ...flags) });
  try {
    await work(daemon, await daemon.ready());
  } finally {
    daemon.kill('SIGTERM');
    await daemon.exit;
  }
}

async function fill(address: string): Promise<void> {
  let left = Math.ceil((mib * 2 ** 20) / valueBytes);
  const write = async (): Promise<void> => {
    while (left > 0) {
      const request = { method: 'PUT', body: randomBytes(valueBytes) };
      const response = await fetch(`http://${address}/kv/key-${left--}`, request);
      if (!response.ok) throw new Error(`a put failed: ${await response.text()}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function measure(kind: 'plain' | 'encrypted'): Promise<void> {
  const only = (flag: string): readonly string[] => (kind === 'plain' ? [] : [flag]);
  const timed = async (task: string, work: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await work();
    const samples = times.get(task) ?? { plain: [], encrypted: [] };
    samples[kind].push((performance.now() - startMs) / 1000);
    times.set(task, samples);
  };
  const flags = [
    `--backup-dir=${at('backup')}`,
    '--backup-interval=1s',
    '--backup-verify-interval=0',
  ];
  await withMember(
    [...flags, ...only(`--backup-recipient=${recipient}`)],
    async (daemon, address) => {
      await timed('full backup', () => daemon.line('wrote a full image to the backup'));
      const save = [
        'snapshot',
        'save',
        at('snapshot'),
        `--endpoints=${address}`,
        '--dial-timeout=60s',
      ];
      await timed('snapshot save', () =>
        succeed(KVCTL, [...save, ...only(`--recipient=${recipient}`)]),
      );
    },
  );
  for (const source of ['backup', 'snapshot']) {
    const restore = ['snapshot', 'restore', at(source), `--data-dir=${at('restored')}`];
    await timed(`restore of the ${source}`, () =>
      succeed(KVUTL, [...restore, ...only(`--identity=${at('key')}`)]),
    );
    for (const name of [source, 'restored']) rmSync(at(name), { recursive: true });
  }
}

const median = (samples: readonly number[]): number =>
  samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)] ?? NaN;

try {
  writeFileSync(at('key'), identity);
  await withMember([], (_, address) => fill(address));
  for (let round = 0; round < rounds; round++) {
    const kinds = ['plain', 'encrypted'] as const;
    for (const kind of round % 2 === 0 ? kinds : kinds.toReversed()) await measure(kind);
  }
} finally {
  directory.remove();
}
const lines = [`| ${mib} MiB | Plain | Encrypted | Ratio |`, '| --- | --: | --: | --: |'];
for (const [task, samples] of times) {
  const [plain, encrypted] = [median(samples.plain), median(samples.encrypted)];
  lines.push(
    `| ${task} | ${plain.toFixed(2)} s | ${encrypted.toFixed(2)} s | ${(encrypted / plain).toFixed(2)} |`,
  );
}
process.stdout.write(`${lines.join('\n')}\n`);
