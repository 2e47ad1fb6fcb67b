/** Short ways to write the flags of commands, and the titles under which help lists commands. */
import type { ByteString, FlagSpec } from '@kv/cli';

export function bool(name: string, usage: string, shorthand?: string): FlagSpec {
  const base = { name, type: 'bool', default: false, usage } as const;
  return shorthand === undefined ? base : { ...base, shorthand };
}

export function int(name: string, usage: string): FlagSpec {
  return { name, type: 'int', default: 0n, usage };
}

export function string(name: string, usage: string, value: ByteString = ''): FlagSpec {
  return { name, type: 'string', default: value, usage };
}

/** A flag that may be repeated. Its values are not split at commas, so they can be keys. */
export function repeated(name: string, usage: string): FlagSpec {
  return { name, type: 'strings', default: [], isLiteral: true, usage };
}

export const consistency: FlagSpec = string(
  'consistency',
  'Linearizable(l) or Serializable(s)',
  'l',
);

/** A command that has this flag accepts `--write-out=yaml`. */
export const showSecrets: FlagSpec = bool(
  'show-secrets',
  'With --write-out=yaml, which decodes the objects of Kubernetes, also print the contents of Secrets',
);

/** Titles under which help lists the commands. */
export const KEY_VALUE = 'Key-value commands';
export const CLUSTER_MAINTENANCE = 'Cluster maintenance commands';
export const CONCURRENCY = 'Concurrency commands';
export const AUTHENTICATION = 'Authentication commands';
export const UTILITY = 'Utility commands';
