/** Finds the name of the user as whom a command runs. */
import { X509Certificate } from 'node:crypto';
import { toText } from '@kv/cli';
import type { TlsOptions } from '@kv/client/raw';
import type { ClientConfig } from '../../connect/config.js';
import { fieldOf } from '../../doctor/gather/responses.js';

/** No RPC tells a client who it is. A member takes the user from the token, and without one from the certificate's common name. */
export function userOf({ auth, token }: ClientConfig, { cert }: TlsOptions): string | undefined {
  if (auth !== undefined && auth.password !== '') return toText(auth.user);
  if (token !== undefined) {
    const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
    const name = fieldOf(claims, 'username');
    return typeof name === 'string' ? name : undefined;
  }
  if (cert === undefined) return undefined;
  // Of several common names, Go takes the last.
  return [new X509Certificate(cert).toLegacyObject().subject.CN].flat().at(-1);
}
