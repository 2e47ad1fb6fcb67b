/** The scratch directories of the seeds. Their names hold the process ID, so that a search can clean up after a worker that it has killed. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Syncs are free there, and the offline commands sync a lot. */
const MEMORY_DISK = '/dev/shm';

const parent = (): string => (existsSync(MEMORY_DISK) ? MEMORY_DISK : tmpdir());
const prefixOf = (pid: number): string => `kv-sim-${pid}-`;

export function makeScratch(): string {
  return mkdtempSync(join(parent(), prefixOf(process.pid)));
}

export function removeScratchOf(pid: number): void {
  for (const name of readdirSync(parent())) {
    if (name.startsWith(prefixOf(pid))) rmSync(join(parent(), name), { recursive: true });
  }
}
