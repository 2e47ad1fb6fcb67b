/** Chooses the certificate authorities for connections to S3, as the AWS tools and Go programs do. Node alone trusts only its built-in list. */
import { readFileSync } from 'node:fs';
import * as tls from 'node:tls';

/**
 * `AWS_CA_BUNDLE` replaces all others. Otherwise the machine's authorities, which `SSL_CERT_FILE` and `SSL_CERT_DIR` can name, count beside
 * Node's. Throws if the bundle cannot be read.
 */
export function trustedAuthorities(env: NodeJS.ProcessEnv): string[] {
  const bundle = env['AWS_CA_BUNDLE'] ?? '';
  if (bundle !== '') {
    try {
      return [readFileSync(bundle, 'utf8')];
    } catch (error) {
      throw new Error(`cannot read the file in AWS_CA_BUNDLE: ${String(error)}`, { cause: error });
    }
  }
  return [...new Set([...tls.getCACertificates('default'), ...tls.getCACertificates('system')])];
}
