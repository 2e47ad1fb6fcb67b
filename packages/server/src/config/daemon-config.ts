/**
 * The types that parsing returns. `DaemonConfig` configures the process around a member: its listeners, its log and who may access it. The
 * member itself gets a `MemberConfig`.
 */
import type { LogFields } from '@kv/base';
import type { MemberConfig } from '@kv/member';
import type { TokenOptions } from '../auth/token-options.js';
import type { Discovery } from '../discovery/discover.js';
import type { JoinSettings } from '../join/credentials.js';
import type { FollowConfig } from './follow.js';
import type { InitialStateConfig } from './founding.js';
import type { LoggingConfig } from '../logging/logging-settings.js';
import type { AutoTls, TlsSettings } from '../tls/tls-settings.js';
import type { TracingSettings } from '../tracing/tracing.js';
import type { BackupConfig } from './backup.js';
import type { ConfigFields } from './fields.js';
import type { Note, Problem } from './report.js';

/** The fields that every `DaemonConfig` must have. A caller that builds one by hand may leave out the others. */
type RequiredField =
  | 'listenPeerUrls'
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'listenMetricsUrls'
  | 'corsOrigins'
  | 'hostWhitelist'
  | 'enableGrpcGateway'
  | 'socketReusePort'
  | 'maxConcurrentStreams'
  | 'grpcKeepaliveMinTimeMs'
  | 'grpcKeepaliveIntervalMs'
  | 'grpcKeepaliveTimeoutMs'
  | 'featureGates';

/**
 * The daemon's configuration. A flag whose declaration has `fields.daemon` adds that property to this interface, and
 * the flag's help text describes it. The properties written out below are computed from several flags, or need a parser
 * of their own.
 */
export interface DaemonConfig
  extends
    Pick<ConfigFields['daemon'], RequiredField>,
    Partial<Omit<ConfigFields['daemon'], RequiredField>> {
  /** The TLS settings for client and metrics URLs whose scheme is https or unixs. */
  readonly clientTls: TlsSettings;
  /** Present if the daemon must generate the certificate for `clientTls`. */
  readonly clientAutoTls: AutoTls | undefined;
  /** The TLS settings for peer URLs whose scheme is https or unixs. */
  readonly peerTls: TlsSettings;
  /** Present if the daemon must generate the certificate for `peerTls`. */
  readonly peerAutoTls: AutoTls | undefined;
  /** The certificate and key that the member presents when it connects to a peer. If the paths are empty, it uses those of `peerTls`. */
  readonly peerClientFiles: { readonly certFile: string; readonly keyFile: string };
  readonly logging: LoggingConfig;
  /** The type of the tokens that users get when they log in. If absent, they get simple tokens. */
  readonly authTokens?: TokenOptions;
  /** Absent if distributed tracing is off. */
  readonly tracing?: TracingSettings;
  /** Absent if there is no continuous backup. */
  readonly backup?: BackupConfig;
  /** Whether the member serves the web console. If absent, it does not. */
  readonly enableConsole?: boolean;
  /** The value of every feature gate, including the defaults. `featureGates` holds only the gates that the operator set. */
  readonly effectiveGates: ReadonlyMap<string, boolean>;
  /** How a new member finds the initial members if `--initial-cluster` does not list them. */
  readonly discovery: Discovery;
  /** Present if a member without data must add itself to a running cluster. */
  readonly join?: JoinSettings;
  /** The settings of `--follow`, if it is set. */
  readonly follow?: FollowConfig;
  /** Whether a copy of a protected cluster admits clients that its source would refuse. */
  readonly followOpenAccess?: boolean;
  /** Absent if a founding begins with an empty store. */
  readonly initialState?: InitialStateConfig;
  /** Present if the member can log in when it asks its cluster for a new ID. */
  readonly repairLogin?: JoinSettings;
  /** Additional fields for the log line `starting an etcd server`. Nothing else uses them. */
  readonly startFields?: LogFields;
  /** The effective value of `--initial-cluster`, for the log. */
  readonly initialClusterText: string;
  /** True if `--data-dir` was empty, so that the default directory is used. */
  readonly dataDirDefaulted: boolean;
}

/**
 * The result of parsing the command line, the environment and the configuration file: what the daemon has to do next.
 */
export type ParsedConfig =
  | { readonly type: 'version' }
  | { readonly type: 'help' }
  /** The command line has a syntax error. The daemon prints the text and the synopsis to stderr, and exits with code 2. */
  | { readonly type: 'usage'; readonly text: string; readonly hint: string | undefined }
  | {
      readonly type: 'problems';
      /** The reasons why the daemon cannot start. There is at least one. */
      readonly problems: readonly Problem[];
      readonly notes: readonly Note[];
      /** The settings of the log in which the problems are reported. */
      readonly logging: LoggingConfig;
      /** True with `--check-config`. */
      readonly isCheckOnly?: boolean;
    }
  | {
      readonly type: 'run';
      readonly member: MemberConfig;
      readonly daemon: DaemonConfig;
      readonly notes: readonly Note[];
      /** If the member uses the default data directory: the settings that name another one and do not count, each with its values. */
      readonly ignoredDataDirs?: readonly (readonly [name: string, values: readonly string[]])[];
      /** True with `--check-config`. The member must then not be started. */
      readonly isCheckOnly?: boolean;
    };
