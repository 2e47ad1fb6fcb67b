/** Writes paths in advice so that the user can paste the command. */
import { system } from '@kv/base/system';

/** Quotes a path for a Unix shell, or for PowerShell on Windows. */
export function quoted(path: string): string {
  if (!system.hasUnixTerminals) return `'${path.replaceAll("'", "''")}'`;
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}
