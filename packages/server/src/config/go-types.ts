/**
 * Builds etcd's error message for a value of the wrong type in the configuration file. The message contains Go's names
 * for structs and types.
 */
import type { FlagSpec } from './flags/flag-spec.js';
import type { Tree } from './yaml-tree.js';

export function goType(flag: FlagSpec): string {
  switch (flag.type) {
    case 'int':
      return 'int';
    case 'uint':
      return 'uint';
    case 'u32':
      return 'uint32';
    case 'u64':
      return 'uint64';
    case 'i64':
      return 'int64';
    case 'bool':
      return 'bool';
    case 'duration':
      return 'time.Duration';
    case 'string':
    case 'urls':
    case 'origins':
    case 'list':
    case 'set':
    case 'choice':
    case 'gates':
      return 'string';
    case 'phase':
      return 'config.V2DeprecationEnum';
  }
}

/** Returns whether a Go type is numeric, which includes `time.Duration`. */
const isNumeric = (type: string): boolean => /^(u?int|time)/.test(type);

/** Returns the words with which Go's JSON decoder describes a value that does not fit the Go type `type`. */
function kindOf(tree: Tree, type: string): string {
  if (tree.type !== 'scalar') return tree.type === 'list' ? 'array' : 'object';
  switch (typeof tree.value) {
    case 'bigint':
    case 'number':
      // Go includes the number itself in the message only if the target field is numeric.
      return isNumeric(type) ? `number ${tree.value.toString()}` : 'number';
    case 'boolean':
      return 'bool';
    default:
      return 'string';
  }
}

/** The Go type of each nested section of the file. These names appear in the error messages. */
export const SECTION_TYPES: Readonly<Record<string, string>> = {
  'client-transport-security': 'embed.securityConfig',
  'peer-transport-security': 'embed.securityConfig',
  'socket-options': 'transport.SocketOpts',
  'discovery-config': 'v3discovery.DiscoveryConfig',
  'discovery-config.client': 'clientv3.ConfigSpec',
  'discovery-config.client.secure': 'clientv3.SecureConfig',
  'discovery-config.client.auth': 'clientv3.AuthConfig',
};

/**
 * Matches the keys that etcd decodes through its struct `configJSON` instead of `Config`. The error message names that
 * struct.
 */
const VIA_STRINGS =
  /(-(peer|client|client-http)-urls$|^cors$|^host-whitelist$|-transport-security|^feature-gates$)/;

/**
 * Returns etcd's error message. `path` is the key, with dots between nested keys, or empty if the whole document has
 * the wrong type.
 */
export function wrongTypeText(tree: Tree, path: string, type: string): string {
  const dot = path.lastIndexOf('.');
  const section = dot < 0 ? undefined : SECTION_TYPES[path.slice(0, dot)];
  const owner = section?.split('.')[1] ?? 'configYAML';
  const struct = VIA_STRINGS.test(path) ? 'configJSON' : 'Config';
  const field = path === '' ? 'Go value' : `Go struct field ${owner}.${struct}.${path}`;
  const what = `cannot unmarshal ${kindOf(tree, type)} into ${field} of type ${type}`;
  return `error unmarshaling JSON: while decoding JSON: json: ${what}`;
}

/** Returns advice on how to write the value so that it has the Go type `type`. */
export function wrongTypeHint(tree: Tree, type: string): string {
  const source = tree.type === 'scalar' ? tree.source : undefined;
  if (type === 'string' && source !== undefined) return `put it into quotes: "${source}"`;
  if (type === '[]string') return `write a list: [${source ?? 'a, b'}]`;
  if (type === 'time.Duration')
    return 'durations are whole nanoseconds in this file: 600000000000 for 10m';
  if (type === 'bool') return 'write true or false, without quotes';
  if (isNumeric(type)) return 'write a whole number in its range, without quotes';
  return type === 'string' ? 'write one word or text' : 'write keys and values below it';
}
