/**
 * Refuses the unknown options of `Client.open` and of reads that ask for a protection: TLS, a login, a prefix or a limit.
 * If one were ignored, the call would succeed without it. Other unknown names pass, because programs share their options with other libraries.
 */
import { configError } from './errors.js';

type Options = Readonly<Record<string, unknown>>;

/** The patterns below match names in this form, so `ca_file`, `CAFile` and `etcdCaFile` are one name. */
const plainName = (name: string): string => name.toLowerCase().replace(/[-_]|^etcd/g, '');

/** Most names ask for a protection with any value but false or an empty one. These ask for it with certain values. */
const ASKING_VALUES: ReadonlyMap<string, readonly unknown[]> = new Map<string, readonly unknown[]>([
  ['insecure', [false]],
  ['insecuretransport', [false]],
  ['protocol', ['https', 'https:']],
  ['scheme', ['https']],
]);

function isAsking(plain: string, value: unknown): boolean {
  return ASKING_VALUES.get(plain)?.includes(value) ?? ((value ?? false) !== false && value !== '');
}

const PREFIX = /^(namespace|chroot|(key)?prefix)$/;
const USE_NAMESPACE = 'write `client.namespace(prefix)`';

/**
 * Throws `config` for such an option of `Client.open`. A wider object may have the name beside the option that it was copied to, as in
 * `{ ...config, tls: { caFile: config.caFile } }`, so a name passes if its protection is in effect.
 */
export function refuseIgnoredProtections(
  options: object,
  known: readonly string[],
  knownInTls: readonly string[],
  isEncrypted: boolean,
): void {
  const { tls = {}, auth, token } = options as { readonly tls?: Options } & Options;
  const has = (name: string): boolean => (tls[name] ?? tls[`${name}File`]) !== undefined;
  const verifies = tls['insecureSkipVerify'] !== true;
  const rules: readonly (readonly [name: RegExp, isInEffect: boolean, advice: string])[] = [
    [
      /^(tls|ssl)?(trusted|root)?(ca(cert|bundle)?|rootcert(ificate)?)s?(file|path|pem)?$/,
      has('ca'),
      'use `tls.ca` or `tls.caFile`',
    ],
    [
      /^(?!key$)(tls|ssl)?(client|private)?(cert(ificate|chain)?|key|pfx)(file|path|pem)?$/,
      has('cert'),
      'use `tls.cert` and `tls.key`, or `tls.certFile` and `tls.keyFile`',
    ],
    [
      /^(tls|ssl)?(servername|targetnameoverride)$/,
      has('serverName') || !isEncrypted,
      'use `tls.serverName`',
    ],
    [
      /^(use|enable|require)?(tls|ssl|https|secure|encrypt(ed|ion)?)(enabled|mode|options|config|context)?$/,
      isEncrypted,
      'use `tls`, or endpoints with https://',
    ],
    [
      /^(insecure(transport)?|protocol|scheme)$/,
      isEncrypted,
      'use `tls`, or endpoints with https://',
    ],
    [
      /^(rejectunauthorized|strictssl|(tls|ssl)?verify)$/,
      isEncrypted && verifies,
      'with `tls`, certificates are verified unless `tls.insecureSkipVerify` is true',
    ],
    [/^(user|pass(wd)?|authtoken)$/, (auth ?? token) !== undefined, 'use `auth` or `token`'],
    [PREFIX, false, USE_NAMESPACE],
    [/^(readonly|dryrun)$/, false, 'use a role that may only read'],
  ];
  const check = (given: object, names: readonly string[], path: string): void => {
    for (const [name, value] of Object.entries(given)) {
      const plain = plainName(name);
      if (names.includes(name) || !isAsking(plain, value)) continue;
      const [, isInEffect, advice] = rules.find(([pattern]) => pattern.test(plain)) ?? [];
      const isRestriction = path !== '' && TLS_RESTRICTION.test(plain);
      if (isInEffect ?? !isRestriction) continue;
      throw configError(
        `there is no option \`${path}${name}\`: ${advice ?? `\`tls\` takes ${knownInTls.join(', ')}`}`,
      );
    }
  };
  check(options, known, '');
  check(tls, knownInTls, 'tls.');
  if (tls['rejectUnauthorized'] === false && verifies)
    throw configError(
      '`tls.rejectUnauthorized: false` is written `tls.insecureSkipVerify: true` here',
    );
}

/** Settings of Node's and Go's TLS that narrow what a connection accepts, and that the transports do not apply. */
const TLS_RESTRICTION =
  /crl|version|^ciphers|suites|secure(protocol|options)|identity|curve|sigalg|^pin|fingerprint|verif|trust/;

/** The limits and positions that a caller may expect of one kind of read. */
const OF_READS: readonly (readonly [kind: string, name: RegExp, advice: string])[] = [
  ['cache', /^(max(size|entries)?|limit)$/, 'use `keysMax` or `bytesMax`'],
  ['subscribe', /^(group|consumer(name)?)$/, 'name a durable subscription with `subscriber`'],
  ['subscribe', /^frombeginning$/, 'use `fromRevision`'],
];

/** Throws `TypeError` for such an option of a read. `kind` is an `OptionsKind`, and the call does not have the option. */
export function refuseIgnoredProtection(name: string, value: unknown, kind: string): void {
  const plain = plainName(name);
  if (!isAsking(plain, value)) return;
  const advice = PREFIX.test(plain)
    ? USE_NAMESPACE
    : OF_READS.find(([of, pattern]) => of === kind && pattern.test(plain))?.[2];
  if (advice !== undefined) throw new TypeError(`there is no option \`${name}\`: ${advice}`);
}
