/** Certificates and keys in files: read again for each connection, so that they may be renewed under their names while the program runs. */
import { readFileSync } from 'node:fs';
import type { TlsOptions } from '@kv/rpc/client';
import { KvError } from './errors.js';

/** `tls` of a client: PEM as text or bytes, or the files that have it. */
export interface ClientTlsOptions extends TlsOptions {
  /** Paths of PEM files, each instead of the option without `File`. They are read again for each connection, so they may be renewed under their names. */
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

const NAMES = ['ca', 'cert', 'key'] as const;

/** Replaces file names by the files' current contents. Throws a `KvError` with the code `config` if a file cannot be read. */
export function withTlsFiles(options: ClientTlsOptions): TlsOptions {
  const { caFile, certFile, keyFile, ...texts } = options;
  const paths = { ca: caFile, cert: certFile, key: keyFile };
  // The caller's own object without files: its properties may change, too.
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

/** While a file is away, in the middle of a renewal, what it had before stays in use. */
function lastContents(name: string, path: string): () => Uint8Array {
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
      // As above.
    }
    return contents;
  };
}

function configError(message: string, cause?: unknown): KvError {
  return new KvError('config', message, { outcome: 'definite', cause });
}
