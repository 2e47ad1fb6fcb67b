/**
 * Keeps LevelDB away from damage that it handles badly. The binding cannot make it verify its checksums, so it parses a damaged block like
 * any other, and aborts the process on a key that is too short or out of order. It also deletes the tables that a damaged manifest omits.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseManifest, type Manifest } from './files/manifest.js';
import { verifyTable } from './files/table.js';

const nameOf = (number: number, suffix: string): string =>
  `${String(number).padStart(6, '0')}.${suffix}`;

/** `@kv/engine` tells damage from a failed read by the word "corrupt". */
const damageIn = (name: string, cause: unknown): Error =>
  new Error(`the file ${name} is corrupt`, { cause });

/** Must precede the opening of the database, which may start a compaction. It leaves a missing file for LevelDB to report. */
export async function verifyTables(folder: string): Promise<void> {
  const names = new Set(await readdir(folder));
  if (!names.has('CURRENT')) return;
  const current = (await readFile(join(folder, 'CURRENT'), 'utf8')).trim();
  if (!names.has(current)) return;
  const manifest = parseManifest(await readFile(join(folder, current)));
  if (omitsTables(manifest, names)) {
    throw damageIn(current, new Error('it lacks its last changes'));
  }
  for (const table of manifest.tables) {
    const name = nameOf(table.number, 'ldb');
    if (!names.has(name)) continue;
    const file = await readFile(join(folder, name));
    try {
      verifyTable(file, table);
    } catch (cause) {
      throw damageIn(name, cause);
    }
  }
}

/**
 * A crash can tear the manifest's last record and leave unfinished tables too. But LevelDB deletes a log only after the manifest has
 * durably named a newer one, so after a crash the manifest's log still exists.
 */
function omitsTables({ tables, log }: Manifest, names: ReadonlySet<string>): boolean {
  if (names.has(nameOf(log, 'log'))) return false;
  const known = new Set(tables.map(({ number }) => nameOf(number, 'ldb')));
  return [...names].some((name) => name.endsWith('.ldb') && !known.has(name));
}
