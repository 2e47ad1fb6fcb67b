// Orders and divides test files by their recorded durations. In a fresh clone, vitest knows only their sizes.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';

const FILE = join(import.meta.dirname, 'durations.json');
/** Shorter files are not recorded. They count as half of this, as new files do. */
const RECORDED_SECONDS_MIN = 10;

const recorded = JSON.parse(readFileSync(FILE, 'utf8'));

/** @type {(path: string, otherwise?: number) => number} */
export const secondsOf = (path, otherwise = RECORDED_SECONDS_MIN / 2) =>
  recorded[slashed(relative(root, path))] ?? otherwise;

/**
 * Records the durations of the files in which every test has passed. The other files keep their durations, so a run of any size can record.
 * @param {readonly import('./summary.mjs').Outcome[]} outcomes
 */
export function recordDurations(outcomes) {
  const measured = outcomes
    .filter(({ path, skips, failures }) => path && skips.length + failures.length === 0)
    .map(({ path, seconds }) => [path, seconds]);
  const long = Object.entries({ ...recorded, ...Object.fromEntries(measured) }).filter(
    ([path, seconds]) => seconds >= RECORDED_SECONDS_MIN && existsSync(join(root, path)),
  );
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(long.sort()), null, 2)}\n`);
}

/**
 * Divides files into `count` parts of about equal duration, and returns the part with this number, counted from 1.
 * @param {readonly string[]} paths
 * @param {number} number
 * @param {number} count
 * @param {(path: string) => number} [durationOf]
 * @returns {string[]}
 */
export function shardOf(paths, number, count, durationOf = secondsOf) {
  const shards = Array.from({ length: count }, () => ({ paths: [], seconds: 0 }));
  for (const path of paths.toSorted().sort((a, b) => durationOf(b) - durationOf(a))) {
    const shortest = shards.reduce((best, each) => (each.seconds < best.seconds ? each : best));
    shortest.paths.push(path);
    shortest.seconds += durationOf(path);
  }
  return shards[number - 1].paths;
}

/** Vitest's sequencer. Long files start first, so that no core is idle towards the end. */
export class LongestFirst {
  constructor(vitest) {
    this.vitest = vitest;
  }

  shard(files) {
    const { index, count } = this.vitest.config.shard;
    const own = shardOf(
      files.map(({ moduleId }) => moduleId),
      index,
      count,
    );
    return files.filter(({ moduleId }) => own.includes(moduleId));
  }

  sort(files) {
    // Vitest reuses a worker only for consecutive files that are not isolated.
    const rank = ({ project }) => Number(project.config.isolate);
    return files.toSorted(
      (a, b) =>
        rank(a) - rank(b) ||
        secondsOf(b.moduleId) - secondsOf(a.moduleId) ||
        a.moduleId.localeCompare(b.moduleId),
    );
  }
}
