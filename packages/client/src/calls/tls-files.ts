/**
 * Reads certificates and keys from files for each new connection, so that they can be renewed in place while the
 * program runs.
 */
import type { TlsOptions } from '@kv/rpc/client';
import { refuseUtf16 } from '@kv/wire';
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

type Name = 'ca' | 'cert' | 'key';
type Pems = Pick<TlsOptions, Name>;

/** Replaces file names by the files' current contents. Throws a `KvError` with the code `config` if a file cannot be read. */
export function withTlsFiles(options: ClientTlsOptions): TlsOptions {
  const { caFile, certFile, keyFile, ...tls } = options;
  // Without files, the caller's own object is returned, so that later changes to its properties take effect.
  if ((caFile ?? certFile ?? keyFile) === undefined) return options;
  const given = { ...options };
  // A certificate is of use only with its key, so the two are renewed together.
  for (const names of [['ca'], ['cert', 'key']] as const) {
    const current = newestComplete(() =>
      Object.fromEntries(names.map((name) => [name, pemOf(given, name)])),
    );
    for (const name of names) {
      if (given[`${name}File`] === undefined) continue;
      Object.defineProperty(tls, name, { enumerable: true, get: () => current()[name] });
    }
  }
  return tls;
}

function pemOf(options: ClientTlsOptions, name: Name): Pems[Name] {
  const path = options[`${name}File`];
  if (path === undefined) return options[name];
  if (options[name] !== undefined)
    throw configError(`\`tls.${name}\` and \`tls.${name}File\` exclude each other`);
  try {
    // An ES import of this module would load streams and readline into every short program.
    const pem = process.getBuiltinModule('node:fs').readFileSync(path);
    refuseUtf16(pem, path);
    return pem;
  } catch (error) {
    throw configError(`\`tls.${name}File\` cannot be read: ${(error as Error).message}`, error);
  }
}

/**
 * Returns a getter for the files' contents. In the middle of a renewal, a file may be missing or cut short, or the key may be newer than
 * the certificate. The getter then returns the previous contents.
 */
function newestComplete(read: () => Pems): () => Pems {
  let pems = read();
  let isFresh = false;
  return () => {
    // A connection takes the certificate and the key in one synchronous step, and must get both from the same reading.
    if (isFresh) return pems;
    isFresh = true;
    void Promise.resolve().then(() => (isFresh = false));
    try {
      const found = read();
      if (isComplete(found)) pems = found;
    } catch {
      // A file cannot be read or parsed.
    }
    return pems;
  };
}

function isComplete({ ca, cert, key }: Pems): boolean {
  if ([ca, cert].some((pem) => pem !== undefined && isCutShort(pem))) return false;
  if (cert === undefined || key === undefined) return true;
  const { createPrivateKey, X509Certificate } = process.getBuiltinModule('node:crypto');
  return new X509Certificate(cert).checkPrivateKey(createPrivateKey(Buffer.from(key)));
}

function isCutShort(pem: Uint8Array | string): boolean {
  const text = Buffer.from(pem).toString('latin1');
  return !/-----END [^-]+-----/.test(text.slice(text.lastIndexOf('-----BEGIN')));
}
