/**
 * Keeps a damaged table from aborting the process. The binding cannot make LevelDB verify its checksums, so LevelDB parses a damaged
 * block like any other, and fails an assertion on a key that is too short or out of order. The member could then not repair itself.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { liveTables } from './files/manifest.js';
import { verifyTable } from './files/table.js';

/** Must precede the opening of the database, which may start a compaction. It leaves a missing file for LevelDB to report. */
export async function verifyTables(folder: string): Promise<void> {
  const names = new Set(await readdir(folder));
  if (!names.has('CURRENT')) return;
  const manifest = (await readFile(join(folder, 'CURRENT'), 'utf8')).trim();
  if (!names.has(manifest)) return;
  for (const table of liveTables(await readFile(join(folder, manifest)))) {
    const name = `${String(table.number).padStart(6, '0')}.ldb`;
    if (!names.has(name)) continue;
    const file = await readFile(join(folder, name));
    try {
      verifyTable(file, table);
    } catch (cause) {
      // `@kv/engine` tells damage from a failed read by the word "corrupt".
      throw new Error(`the table ${name} is corrupt`, { cause });
    }
  }
}
