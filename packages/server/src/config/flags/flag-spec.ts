/**
 * The form of a flag's declaration. The command-line parser, the environment variable, the key in the configuration file, the field of the
 * configuration, `--help` and `docs/reference/etcd.md` are all derived from it.
 */
import type { BackupSettings } from '@kv/backup';
import type { EtcdUrl } from '@kv/base';
import type { MemberConfig } from '@kv/member';
import type { TokenDiscovery } from '../../discovery/discovery-client.js';
import type { SrvDiscovery } from '../../discovery/srv-discovery.js';
import type { TlsSettings } from '../../tls/tls-settings.js';
import type { TracingSettings } from '../../tracing/tracing.js';
import type { Note } from '../report.js';

/** The types of flags, each with the value that parsing yields. The integer types are Go's, and differ in range and error text. */
export interface ParsedValues {
  readonly string: string;
  readonly bool: boolean;
  readonly int: bigint;
  readonly uint: bigint;
  readonly u32: bigint;
  readonly u64: bigint;
  readonly i64: bigint;
  /** A Go duration such as `1m30s`, parsed to nanoseconds. */
  readonly duration: bigint;
  /** Comma-separated URLs, sorted. */
  readonly urls: readonly EtcdUrl[];
  /** Comma-separated web origins, sorted, or `*`. */
  readonly origins: readonly string[];
  /** Comma-separated items, in the given order. */
  readonly list: readonly string[];
  /** Comma-separated items, sorted and without duplicates. */
  readonly set: readonly string[];
  /** One of the flag's `choices`. */
  readonly choice: string;
  /**
   * The type of `--v2-deprecation`: one or more of the flag's `choices`, comma-separated. The parsed value is the
   * unsplit text.
   */
  readonly phase: string;
  /** Feature gates, as comma-separated `Name=true` or `Name=false`. */
  readonly gates: ReadonlyMap<string, boolean>;
}

export type FlagType = keyof ParsedValues;

/**
 * Where a flag's value goes. Each key is a configuration object, and its value names the field of that object that the
 * flag fills.
 */
export interface FlagFields {
  /**
   * A field of `DaemonConfig`. Any name is allowed, because that interface derives the field and its type from the
   * flag's declaration.
   */
  readonly daemon?: string;
  readonly member?: keyof MemberConfig;
  readonly clientTls?: keyof TlsSettings;
  readonly peerTls?: keyof TlsSettings;
  readonly peerClientFiles?: 'certFile' | 'keyFile';
  readonly tokenDiscovery?: keyof TokenDiscovery;
  readonly srvDiscovery?: keyof SrvDiscovery;
  readonly tracing?: keyof TracingSettings;
  readonly backup?: keyof BackupSettings;
}

export interface FlagSpec<T extends FlagType = FlagType> {
  /** The name without dashes. The name of the environment variable is derived from it. */
  readonly name: string;
  readonly type: T;
  /** The default, written as on the command line. */
  readonly default: string;
  /** The values that a flag of type `choice` or `phase` accepts. */
  readonly choices?: readonly string[];
  /** The key in the configuration file, with dots between nested keys. If absent, the key is `name`. If empty, the file cannot set the flag. */
  readonly file?: string;
  /** The help text. It says what the flag does, its unit, and what 0 or an empty value means. */
  readonly text: string;
  /** Marks a flag of etcd that is accepted and ignored, and gives the reason. The help shows the reason, and a start that sets the flag logs it. */
  readonly noEffect?: string;
  /** True if etcd has no such flag. */
  readonly isOwn?: boolean;
  /** True if the flag overrules a refusal that etcd does not have. Its variable then counts beside a configuration file too, which a playbook may own. */
  readonly overrules?: boolean;
  /** True if the value must not appear in the log or on a debug page. */
  readonly isSecret?: boolean;
  /** True if each use of this `list` adds its items to those of the uses before. Otherwise the last use counts. */
  readonly isRepeatable?: boolean;
  /** True if line breaks separate the items of this `list` or `set` too, so that its value can be the text of a file. */
  readonly takesLines?: boolean;
  /** True if the configuration file holds this `list` or `set` as one comma-separated string instead of a YAML list. */
  readonly isTextInFile?: boolean;
  /**
   * The fields of the configuration that receive the value. Unless the flag has `convert`, a duration arrives as milliseconds and an
   * integer as a `number`. A flag whose effect depends on other flags has no fields, and is read by name from `Settings`.
   */
  readonly fields?: FlagFields;
  /** The smallest valid integer or duration, written as on the command line. */
  readonly min?: string;
  /** True if 0 is valid although it is below `min`. */
  readonly allowsZero?: boolean;
  /** Returns an error message if the value is invalid. Rules that involve several flags are in `validate.ts`. */
  check?(value: ParsedValues[T]): string | undefined;
  /**
   * Converts the flag's valid parsed value to the value that its configuration fields receive, and may add lines for
   * the log. If it returns undefined, those fields are omitted.
   */
  convert?(value: ParsedValues[T], notes: Note[]): unknown;
}

/** Returns the flag's key in the configuration file, or an empty string if it has none. */
export const fileKeyOf = (flag: FlagSpec): string => flag.file ?? flag.name;

/** Returns the environment variable of a flag: `listen-client-urls` has `ETCD_LISTEN_CLIENT_URLS`. */
export function variableOf(flagName: string): string {
  return `ETCD_${flagName.toUpperCase().replaceAll('-', '_')}`;
}
