/** Parses `client.env`, in which `kvutl cluster` records how to reach a cluster. Its values are text, not bytes. */
import { refuseUtf16 } from '@kv/wire';
import { parseVariables } from './variables-file.js';

export { parseVariables };

export const CLIENT_FILE = 'client.env';

/** All paths are absolute. */
export interface ClientFile {
  /** The values of kvctl's global flags with these names. */
  readonly flags: Readonly<Record<'endpoints' | 'cacert' | 'cert' | 'key', string>>;
  /** Those of the endpoints that a client should use only while no other is healthy, separated by commas. */
  readonly fallbackEndpoints: string | undefined;
  /** The folder or URL of the continuous backup. */
  readonly backup: string | undefined;
  readonly backupKeyFile: string | undefined;
  /** Whether the cluster takes no certificate as a login, so that the user has to add a name and a password. */
  readonly needsPassword?: boolean;
}

/** `folder` is that of a cluster or of one of its users. The file's paths are relative to it, so that it can be moved. */
export function parseClientFile(bytes: Uint8Array, folder: string): ClientFile {
  const paths = process.getBuiltinModule('node:path');
  const path = paths.join(folder, CLIENT_FILE);
  refuseUtf16(bytes, path);
  const text = new TextDecoder().decode(bytes);
  const variables = new Map([...parseVariables(text, path)].filter(([, value]) => value !== ''));
  const required = (name: string): string => {
    const value = variables.get(name);
    if (value === undefined) throw new Error(`${path} does not set ${name}`);
    return value;
  };
  const located = (name: string): string => {
    const value = required(name);
    return value.includes('://') ? value : paths.resolve(folder, value);
  };
  const optional = (name: string): string | undefined =>
    variables.has(name) ? located(name) : undefined;
  return {
    flags: {
      endpoints: required('ETCDCTL_ENDPOINTS'),
      cacert: located('ETCDCTL_CACERT'),
      cert: located('ETCDCTL_CERT'),
      key: located('ETCDCTL_KEY'),
    },
    fallbackEndpoints: variables.get('KVCTL_FALLBACK_ENDPOINTS'),
    backup: optional('KVCTL_BACKUP'),
    backupKeyFile: optional('KVCTL_BACKUP_KEY_FILE'),
    ...(variables.get('KVCTL_LOGIN') === 'password' && { needsPassword: true }),
  };
}
