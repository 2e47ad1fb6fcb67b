/** The rows of kvutl. They work on a snapshot of the scene `reads`, or on a data directory that was restored from it. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeed } from '@kv/harness';
import { maintenanceService } from '@kv/proto';
import { responsesOf } from '../api.js';
import { VALUE_BYTES } from '../data.js';
import type { Row, Stage } from '../stage.js';
import { programOf, toolRow, type Command } from '../tool-rows.js';

const BACKUP = 'It needs a continuous backup, which the benchmark `backup-age` has.';
/** The commands without a row, and why. */
export const OMITTED_KVUTL: Readonly<Record<string, string>> = {
  cluster: 'Its commands wait for machines and their services.',
  convert: 'It needs an optional storage engine, which the benchmark `engines` has.',
  migrate: 'It changes one field in a data directory of etcd.',
  'snapshot delete': BACKUP,
  'snapshot list': BACKUP,
};

const snapshotOf = ({ cluster, size }: Stage): string => cluster.path(`${size}.db`);
const restoredOf = ({ cluster, size }: Stage): string => cluster.path(`${size}.etcd`);
const outputOf = ({ cluster }: Stage): string => cluster.path('output');

async function save(stage: Stage): Promise<void> {
  if (existsSync(snapshotOf(stage))) return;
  const parts = await responsesOf(stage.direct, maintenanceService.snapshot, {});
  writeFileSync(snapshotOf(stage), Buffer.concat(parts.map(({ blob }) => blob)));
}

async function restore(stage: Stage): Promise<void> {
  if (existsSync(restoredOf(stage))) return;
  await save(stage);
  const args = ['snapshot', 'restore', snapshotOf(stage), `--data-dir=${restoredOf(stage)}`];
  await succeed(programOf('kvutl', stage), args);
}

const common = {
  scene: 'reads',
  after: (stage: Stage) => {
    rmSync(outputOf(stage), { recursive: true, force: true });
    return Promise.resolve();
  },
} as const;

const onSnapshot = (name: string, { args, ...command }: Command = {}): Row =>
  toolRow('kvutl', name, {
    ...common,
    before: save,
    args: (stage) => [snapshotOf(stage), ...(args?.(stage) ?? [])],
    ...command,
  });

const onDirectory = (name: string, { args, ...command }: Command = {}): Row =>
  toolRow('kvutl', name, {
    ...common,
    before: restore,
    args: (stage) => [`--data-dir=${restoredOf(stage)}`, ...(args?.(stage) ?? [])],
    ...command,
  });

export const kvutlRows: readonly Row[] = [
  onSnapshot('snapshot status', {
    args: () => ['-w', 'json'],
    isRight: (output, { size }) => output.includes(`"totalKey":${size},`),
  }),
  onSnapshot('snapshot restore', { args: (stage) => [`--data-dir=${outputOf(stage)}`] }),
  onSnapshot('snapshot verify', { isOursOnly: true }),
  onSnapshot('snapshot dump', {
    isOursOnly: true,
    isRight: (output, { size }) => output.length > size * VALUE_BYTES,
  }),
  toolRow('kvutl', 'hashkv', {
    ...common,
    before: restore,
    args: (stage) => [join(restoredOf(stage), 'member/snap/db')],
  }),
  onDirectory('defrag'),
  onDirectory('recheck', { isOursOnly: true }),
  onDirectory('export', { isOursOnly: true, args: (stage) => [`--output=${outputOf(stage)}`] }),
  toolRow('kvutl', 'wal dump', {
    scene: 'reads',
    isOursOnly: true,
    args: ({ member }) => [join(member.dataDir, 'member/wal')],
  }),
  toolRow('kvutl', 'version'),
  toolRow('kvutl', 'help'),
  toolRow('kvutl', 'completion', { args: () => ['bash'] }),
];
