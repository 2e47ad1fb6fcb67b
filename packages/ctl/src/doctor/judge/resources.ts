/** Checks what a member needs from its machine besides memory and disk space: inodes, descriptors, a log output and its installation. */
import { everyMetrics, type Cluster } from './cluster.js';
import type { Metrics } from './facts.js';
import type { Notes } from './finding.js';
import { capitalized, counted } from './text.js';

/** The alerts have the same thresholds. */
const FREE_INODES_MIN = 100;
const FREE_INODES_FRACTION_MIN = 0.05;
const DESCRIPTORS_FRACTION_MAX = 0.8;
/** A snapshot or a new segment of the WAL creates several files at once. */
const INODES_NEEDED = 4;

export function checkResources(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics } of everyMetrics(cluster, notes)) {
    const subject = capitalized(label);
    const { droppedLogLines = 0, needsRestart = false } = metrics;
    findInodes(subject, metrics, notes);
    findDescriptors(subject, metrics, notes);
    if (droppedLogLines > 0) {
      notes.find({
        id: 'log-lines-dropped',
        summary: `The log of ${label} is incomplete.`,
        evidence: [`it could not write ${counted(droppedLogLines, 'line')} since it started`],
        advice:
          'Check the program that reads its standard error, or the disk of its --log-outputs.',
      });
    }
    if (needsRestart) {
      notes.find({
        id: 'restart-required',
        summary: `${subject} still runs a release whose files were replaced or deleted.`,
        evidence: ['its installation has changed since it started'],
        advice:
          'Check that its service starts the intended release, and restart it. Restart one member at a time, and only while the others are healthy.',
      });
    }
  }
}

function findInodes(subject: string, { inodes = [] }: Metrics, notes: Notes): void {
  const low = inodes.filter(
    ({ free, total }) => free < Math.max(FREE_INODES_MIN, FREE_INODES_FRACTION_MIN * total),
  );
  if (low.length === 0) return;
  const isExhausted = low.some(({ free }) => free < INODES_NEEDED);
  notes.find({
    id: isExhausted ? 'inodes-exhausted' : 'inodes-low',
    summary: isExhausted
      ? `${subject} has run out of inodes. Its snapshots fail, and it exits when its WAL needs a new file.`
      : `${subject} is running out of inodes.`,
    evidence: low.map(
      ({ disk, free, total }) =>
        `${free} of ${total} inodes are free on the disk of its ${disk === 'wal' ? 'WAL' : 'store'}`,
    ),
    advice:
      'Find the folders with many files by `du --inodes -x`, and delete or move those of other programs, or enlarge the disk. Do not delete anything in the data directory.',
  });
}

function findDescriptors(subject: string, { descriptors }: Metrics, notes: Notes): void {
  if (descriptors === undefined) return;
  const { used, limit, reserved } = descriptors;
  if (used <= Math.min(DESCRIPTORS_FRACTION_MAX * limit, limit - reserved)) return;
  notes.find({
    id: 'descriptors-nearly-used',
    summary: `${subject} is near its limit of open files, at which it closes new connections.`,
    evidence: [
      `it uses ${used} of ${limit} file descriptors`,
      `${reserved} are reserved for its own files and its peers, so client connections cannot use them`,
    ],
    advice:
      'Look for a client that leaks connections, or raise LimitNOFILE or `ulimit -n` and restart the member.',
  });
}
