/**
 * Turns the global options into the client's configuration, and checks them in etcdctl's order (etcdctl
 * command/global.go).
 */
import { endpointsIn } from '@kv/base/lists';
import { errorOf } from '@kv/base/errors';
import { passwordOfFile, readSecretFile } from '@kv/base/secrets';
import { fromText, toBytes, toText, type ByteString, type FlagSet } from '@kv/cli';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import type { Io } from '../io.js';
import type { HttpUrl } from './http-urls.js';

export interface AuthConfig {
  readonly user: ByteString;
  readonly password: ByteString;
}

/** Paths of PEM files; empty when not given. */
export interface TlsConfig {
  readonly cert: ByteString;
  readonly key: ByteString;
  readonly cacert: ByteString;
  readonly serverName: ByteString;
  readonly insecureSkipVerify: boolean;
  readonly insecureTransport: boolean;
  /** Whether the user has set `--insecure-transport`, and so allows an `http://` endpoint beside TLS options. */
  readonly allowsPlaintext?: boolean;
  /** Whether a TLS option was typed, and does not come from a variable or a cluster's folder. */
  readonly isOnCommandLine?: boolean;
  /** What precedes the names of these options, such as `dest-`. */
  readonly flagPrefix?: string;
}

export interface ClientConfig {
  readonly endpoints: readonly ByteString[];
  /** Absent unless `--http-urls` is given. */
  readonly httpUrls?: readonly HttpUrl[];
  readonly tls: TlsConfig;
  readonly auth: AuthConfig | undefined;
  readonly token: ByteString | undefined;
  readonly dialTimeoutMs: number;
  /** The value of `--command-timeout`, which not all commands use. */
  readonly commandTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
}

const REQUEST_BYTES_DEFAULT = 2 * 1024 * 1024;
const RESPONSE_BYTES_DEFAULT = 2_147_483_647;

/** The longest delay that a timer accepts. Node would fire a longer one at once. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;

/** Prompts for a missing password. If `asksPassword` is false, it uses an empty one instead. Throws `ExitError`. */
export async function clientConfig(
  flags: FlagSet,
  io: Io,
  asksPassword = true,
): Promise<ClientConfig> {
  const endpoints = await endpointsOf(flags, io);
  const tls = tlsOf(flags);
  const { auth, token } = await authOf(flags, io, asksPassword);
  const httpUrls = endpointsIn(flags.strings('http-urls')).filter((entry) => entry !== '');
  return {
    endpoints,
    ...(httpUrls.length > 0 && {
      httpUrls: (await import('./http-urls.js')).parseHttpUrls(httpUrls),
    }),
    tls,
    auth,
    token,
    dialTimeoutMs: milliseconds(flags.duration('dial-timeout')),
    commandTimeoutMs: milliseconds(flags.duration('command-timeout')),
    keepAliveMs: milliseconds(flags.duration('keepalive-time')),
    keepAliveTimeoutMs: milliseconds(flags.duration('keepalive-timeout')),
    requestBytesMax: sizeOf(flags, 'max-request-bytes', REQUEST_BYTES_DEFAULT),
    responseBytesMax: sizeOf(flags, 'max-recv-bytes', RESPONSE_BYTES_DEFAULT),
  };
}

/** The result is at least a microsecond, so a limit of zero or less expires as soon as the call begins. */
function milliseconds(nanoseconds: bigint): number {
  return Math.max(0.001, Number(nanoseconds) / 1e6);
}

function sizeOf(flags: FlagSet, name: string, otherwise: number): number {
  const value = Number(flags.int(name));
  return value > 0 ? value : otherwise;
}

async function endpointsOf(flags: FlagSet, io: Io): Promise<readonly ByteString[]> {
  const domain = flags.string('discovery-srv');
  if (domain !== '') {
    const { discoverEndpoints } = await import('./discovery.js');
    const secureOnly = !flags.bool('insecure-discovery');
    const found = await discoverEndpoints(
      toText(domain),
      toText(flags.string('discovery-srv-name')),
      secureOnly,
      (line) => {
        io.stderr(line);
      },
    );
    if (found.length > 0) return found.map(fromText);
  }
  return givenEndpoints(flags);
}

export function givenEndpoints(flags: FlagSet): readonly ByteString[] {
  return endpointsIn(flags.strings('endpoints'));
}

function tlsOf(flags: FlagSet): TlsConfig {
  const path = (name: 'cert' | 'key' | 'cacert'): ByteString => {
    const value = flags.string(name);
    if (value === '' && flags.isSet(name))
      throw badArgs(`empty string is passed to --${name} option`);
    return value;
  };
  return {
    cert: path('cert'),
    key: path('key'),
    cacert: path('cacert'),
    // The domain of a secure discovery is the name that certificates must have.
    serverName: flags.bool('insecure-discovery') ? '' : flags.string('discovery-srv'),
    insecureSkipVerify: flags.bool('insecure-skip-tls-verify'),
    insecureTransport: flags.bool('insecure-transport'),
    allowsPlaintext: flags.isSet('insecure-transport') && flags.bool('insecure-transport'),
  };
}

interface Credentials {
  readonly auth: AuthConfig | undefined;
  readonly token: ByteString | undefined;
}

async function authOf(flags: FlagSet, io: Io, asksPassword: boolean): Promise<Credentials> {
  const token = flags.string('auth-jwt-token');
  if (token !== '') return { auth: undefined, token };
  const user = flags.string('user');
  if (user === '') return { auth: undefined, token: undefined };
  const as = (name: ByteString, password: ByteString): Credentials => ({
    auth: { user: name, password },
    token: undefined,
  });
  const password = flags.string('password');
  const path = flags.string('password-file');
  const colon = user.indexOf(':');
  if (path !== '') {
    if (password !== '' || colon >= 0)
      throw badArgs('--password-file cannot be combined with a password on the command line');
    return { auth: await authOfFile(user, path), token: undefined };
  }
  if (password !== '') return as(user, password);
  if (colon >= 0) return as(user.slice(0, colon), user.slice(colon + 1));
  return as(user, asksPassword ? askPassword(io, 'Password: ') : '');
}

async function authOfFile(user: ByteString, path: ByteString): Promise<AuthConfig> {
  const bytes = await readFile(path);
  let password: string;
  try {
    ({ password } = passwordOfFile(bytes));
  } catch (error) {
    throw badArgs(`${path}: ${errorOf(error).message}`);
  }
  if (password === '') throw badArgs(`no password in the first line of ${path}`);
  return { user, password: fromText(password) };
}

/** Asks on the terminal without echo; other input is read up to the newline. */
export function askPassword(io: Io, prompt: ByteString): ByteString {
  const password = io.readSecret(prompt).replace(/\r?\n$/, '');
  io.stdout('\n');
  return password;
}

/**
 * As in etcdctl, contradictory sizes are reported when a client is created, which is after the output format has been
 * checked.
 */
export function checkSizes(flags: FlagSet): void {
  const send = flags.int('max-request-bytes');
  const receive = flags.int('max-recv-bytes');
  if (send <= 0n || receive <= 0n || receive >= send) return;
  throw new ExitError(
    ExitCode.badConnection,
    `gRPC message recv limit (${receive} bytes) must be greater than send limit (${send} bytes)`,
  );
}

/** Whether an endpoint is reached over TLS. */
export function isSecure(endpoint: ByteString, tls: TlsConfig): boolean {
  if (/^(https:\/\/|unixs:)/i.test(endpoint)) return true;
  if (/^(http:\/\/|unix:)/i.test(endpoint)) return false;
  return hasTlsMaterial(tls) || tls.insecureSkipVerify || !tls.insecureTransport;
}

export function hasTlsMaterial(tls: TlsConfig): boolean {
  return tls.cert !== '' || tls.key !== '' || tls.cacert !== '';
}

/** Reads a file that an option names. Throws `ExitError` with the text of Go. */
export async function readFile(path: ByteString): Promise<Uint8Array> {
  try {
    return readSecretFile(Buffer.from(toBytes(path)));
  } catch (cause) {
    const { errnoText } = await import('../go/errno.js');
    throw badArgs(`open ${path}: ${errnoText(cause)}`, { cause });
  }
}
