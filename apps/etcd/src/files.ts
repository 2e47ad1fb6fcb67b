/** Reads the configuration file. */
import { readFileSync } from 'node:fs';
import { systemText } from '@kv/server/internal';

/** Returns the bytes of a file, or an error message in the format that etcd uses. */
export function readFile(
  path: string,
): { readonly bytes: Uint8Array } | { readonly error: string } {
  try {
    return { bytes: readFileSync(path) };
  } catch (error) {
    const operation =
      error instanceof Error && 'code' in error && error.code === 'EISDIR' ? 'read' : 'open';
    return { error: systemText(operation, path, error) };
  }
}
