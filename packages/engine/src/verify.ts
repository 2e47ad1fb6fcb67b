/** Reads all records of a store, which makes the engine verify its checksums, and checks their order and total size. */
import type { Contents } from './contents.js';

const PROBLEMS_MAX = 100;

export function verifyContents({ records }: Contents): string[] {
  const problems: string[] = [];
  let last = 0;
  let bytes = 0;
  try {
    for (const run of records.from(0)) {
      for (let i = 0; i < run.count && problems.length < PROBLEMS_MAX; i++) {
        const seq = run.seqAt(i);
        if (seq <= last) problems.push(`record ${seq} comes after record ${last}`);
        last = seq;
        bytes += run.headsOf(i, i + 1).length + run.tailOf(i).length;
      }
    }
  } catch (error) {
    return [...problems, error instanceof Error ? error.message : String(error)];
  }
  if (bytes !== records.bytes) {
    problems.push(`the records have ${bytes} bytes, and ${records.bytes} are recorded`);
  }
  return problems.slice(0, PROBLEMS_MAX);
}
