/**
 * Reads certificates and keys from files for each new connection, so that they can be renewed in place while the
 * program runs.
 */
import type { TlsOptions } from '@kv/rpc/client';
import { configError } from './errors.js';

/** The option `tls` of a client. Certificates and keys are given in PEM format, either directly or as file paths. */
export interface ClientTlsOptions extends TlsOptions {
  /**
   * The path of a PEM file to use instead of `ca`. It is read again for each connection, so it can be renewed in place.
   */
  readonly caFile?: string;
  /** The path of a PEM file to use instead of `cert`. It is read again for each connection. */
  readonly certFile?: string;
  /** The path of a PEM file to use instead of `key`. It is read again for each connection. */
  readonly keyFile?: string;
}

const NAMES = ['ca', 'cert', 'key'] as const;

/** Replaces file names by the files' current contents. Throws a `KvError` with the code `config` if a file cannot be read. */
export function withTlsFiles(options: ClientTlsOptions): TlsOptions {
  const { caFile, certFile, keyFile, ...texts } = options;
  const paths = { ca: caFile, cert: certFile, key: keyFile };
  // Without files, the caller's own object is returned, so that later changes to its properties take effect.
  if (NAMES.every((name) => paths[name] === undefined)) return options;
  const tls: TlsOptions = texts;
  for (const name of NAMES) {
    const path = paths[name];
    if (path === undefined) continue;
    if (options[name] !== undefined)
      throw configError(`\`tls.${name}\` and \`tls.${name}File\` exclude each other`);
    Object.defineProperty(tls, name, { enumerable: true, get: lastContents(name, path) });
  }
  return tls;
}

/**
 * Returns a getter for the file's contents. While the file is missing during a renewal, the getter returns its previous
 * contents.
 */
function lastContents(name: string, path: string): () => Uint8Array {
  // An ES import of this module would load streams and readline into every short program.
  const { readFileSync } = process.getBuiltinModule('node:fs');
  let contents: Uint8Array;
  try {
    contents = readFileSync(path);
  } catch (error) {
    throw configError(`\`tls.${name}File\` cannot be read: ${(error as Error).message}`, error);
  }
  return () => {
    try {
      contents = readFileSync(path);
    } catch {
      // The previous contents stay in use.
    }
    return contents;
  };
}
