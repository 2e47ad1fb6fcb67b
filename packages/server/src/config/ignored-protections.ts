/**
 * Refuses a start if a setting that does not count asks for a protection that the member then lacks. Other ignored settings only cause a
 * warning, because Kubernetes and many scripts define `ETCD_` variables that are not meant for the member.
 */
import { nearestFlag } from './arguments.js';
import { fileKeyOf, variableOf, type FlagSpec } from './flags/flag-spec.js';
import { ALL_FLAGS, FLAG_BY_NAME, type NameOf } from './flags/table.js';
import type { IgnoredSetting, IgnoredSources } from './ignored-settings.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

interface Protection {
  /** Completes the sentence "the member would …". */
  readonly harm: string;
  isInEffect(settings: Settings): boolean;
  /** Whether this value asks for the protection. By default, every value does that is not a way to write false. */
  isAskedBy?(value: string): boolean;
}

type Name = NameOf<'bool' | 'string' | 'list' | 'set'>;

/** Each of the flags asks for the protection, and any one of them provides it. */
function anyOf(names: readonly Name[], harm: string): [string, Protection][] {
  const isInEffect = (settings: Settings): boolean => names.some((name) => settings.hasValue(name));
  return names.map((name) => [name, { harm, isInEffect }]);
}

const PROTECTIONS: ReadonlyMap<string, Protection> = new Map([
  ...anyOf(['client-cert-auth', 'trusted-ca-file'], 'serve clients without a certificate'),
  ...anyOf(['peer-client-cert-auth', 'peer-trusted-ca-file'], 'admit peers without a certificate'),
  ...anyOf(['cert-file', 'auto-tls'], 'serve clients without TLS'),
  ...anyOf(['peer-cert-file', 'peer-auto-tls'], 'serve peers without TLS'),
  ...anyOf(['client-cert-allowed-cn', 'client-cert-allowed-hostname'], 'serve clients of any name'),
  ...anyOf(['peer-cert-allowed-cn', 'peer-cert-allowed-hostname'], 'admit peers of any name'),
  ...anyOf(['client-crl-file'], 'serve clients whose certificate is revoked'),
  ...anyOf(['peer-crl-file'], 'admit peers whose certificate is revoked'),
  ...anyOf(['cipher-suites'], 'accept other cipher suites'),
  ...anyOf(['initial-root-password-file'], 'found its cluster without authentication'),
  ...anyOf(['audit-log'], 'write no audit log'),
  ...anyOf(['backup-dir'], 'write no backup'),
  ...anyOf(['keep-history'], 'discard old history near its quota'),
  [
    'tls-min-version',
    {
      harm: 'accept TLS 1.2',
      isInEffect: (settings) => settings.text('tls-min-version') === 'TLS1.3',
      isAskedBy: (value) => value === 'TLS1.3',
    },
  ],
  [
    'host-whitelist',
    {
      harm: 'accept any host name',
      isInEffect: (settings) => settings.given('host-whitelist'),
      isAskedBy: (value) => !value.includes('*'),
    },
  ],
]);

/** The names of etcd 3.3 and older, and shorter or longer forms that are too far from their flag to count as a misspelling. */
const OTHER_NAMES: ReadonlyMap<string, string> = new Map([
  ['ca-file', 'trusted-ca-file'],
  ['trusted-ca', 'trusted-ca-file'],
  ['client-trusted-ca-file', 'trusted-ca-file'],
  ['crl-file', 'client-crl-file'],
  ['cert-auth', 'client-cert-auth'],
  ['client-auth', 'client-cert-auth'],
  ['client-cert-authentication', 'client-cert-auth'],
  ['client-certificate-auth', 'client-cert-auth'],
  ['allowed-cn', 'client-cert-allowed-cn'],
  ['allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-ca-file', 'peer-trusted-ca-file'],
  ['peer-trusted-ca', 'peer-trusted-ca-file'],
  ['peer-cert-auth', 'peer-client-cert-auth'],
  ['peer-client-auth', 'peer-client-cert-auth'],
  ['peer-client-cert-authentication', 'peer-client-cert-auth'],
  ['peer-client-certificate-auth', 'peer-client-cert-auth'],
  ['peer-allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-allowed-hostname', 'peer-cert-allowed-hostname'],
]);

/** A Service whose name begins with `etcd` gives every pod of its namespace such variables. */
const SERVICE_VARIABLE = /_(SERVICE_HOST|PORT)(_|$)/;
const FALSE = /^(|0|f|false|n|no|off)$/i;

/** Scripts define variables such as `ETCD_CONF_FILE` and `ETCD_BACKUP_DAY`, so a name must be very near to count as a misspelling. */
const typingErrorsMax = (name: string): number => (name.length < 12 ? 1 : 2);

/** Returns the flag that a flag, a variable or the path of a key was probably meant to set. */
function flagMeantBy(written: string): FlagSpec | undefined {
  const path = written
    .replace(/^(--|ETCD_)/i, '')
    .toLowerCase()
    .replaceAll('_', '-');
  if (path.startsWith('discovery') || SERVICE_VARIABLE.test(written)) return undefined;
  // Inside a section, or what was meant as one, the section says whether the key is about peers.
  const key = path.slice(path.lastIndexOf('.') + 1);
  const name = /peer.*\./.test(path) && !key.startsWith('peer-') ? `peer-${key}` : key;
  const names = ALL_FLAGS.map((flag) => flag.name);
  const meant = OTHER_NAMES.get(name) ?? nearestFlag(name, names, typingErrorsMax(name));
  return ALL_FLAGS.find((flag) => flag.name === meant);
}

function remedyFor(flag: FlagSpec, hasFile: boolean): string {
  const key = fileKeyOf(flag);
  if (hasFile && key === '')
    return `no key of the file sets this, so give all settings as flags, with --${flag.name}`;
  if (!hasFile && FLAG_BY_NAME.has(flag.name)) return `write ${variableOf(flag.name)}`;
  const [section, inner] = key.split('.');
  const place = inner === undefined ? key : `${inner} in the section ${String(section)}`;
  return `set ${place} of the configuration file`;
}

/** Lists the flags and variables that do not count. Without a file, those of flags do count, even if they turn a protection off. */
function ignoredOutsideFile(sources: IgnoredSources): readonly IgnoredSetting[] {
  const { commandLine, environment, hasFile } = sources;
  const counted = new Set(hasFile ? [] : Array.from(FLAG_BY_NAME.keys(), variableOf));
  return [
    ...(hasFile ? [...FLAG_BY_NAME.keys()] : []).map((name): IgnoredSetting => [
      `--${name}`,
      [commandLine.written(name) ?? ''],
    ]),
    ...Object.entries(environment)
      .filter(([name]) => /^ETCD_/i.test(name) && !counted.has(name))
      .map(([name, value = '']): IgnoredSetting => [name, [value]]),
  ];
}

/** Returns the settings that name a data directory and do not count. */
export function ignoredDataDirs(sources: IgnoredSources): readonly IgnoredSetting[] {
  return [...ignoredOutsideFile(sources), ...sources.ignoredKeys].filter(
    ([written, [value = '']]) => value !== '' && flagMeantBy(written)?.name === 'data-dir',
  );
}

/** `settings` are those that count. */
export function checkIgnoredProtections(
  settings: Settings,
  sources: IgnoredSources,
  problems: Problem[],
): void {
  const { ignoredKeys, hasFile } = sources;
  const reported = new Set<string>();
  for (const setting of [...ignoredOutsideFile(sources), ...ignoredKeys]) {
    const [written, values] = setting;
    const given = values.filter((value) => !FALSE.test(value));
    const flag = given.length === 0 ? undefined : flagMeantBy(written);
    const protection = PROTECTIONS.get(flag?.name ?? '');
    if (flag === undefined || protection === undefined || reported.has(written)) continue;
    if (protection.isInEffect(settings)) continue;
    if (!given.some((value) => protection.isAskedBy?.(value) ?? true)) continue;
    reported.add(written);
    const why = ignoredKeys.includes(setting)
      ? `the key ${written} is ignored where it stands in the configuration file`
      : hasFile
        ? `${written} is ignored beside a configuration file`
        : `${written} is not the variable of any flag`;
    problems.push({
      type: 'invalid',
      error: `${why}, so the member would ${protection.harm}`,
      fields: { hint: `${remedyFor(flag, hasFile)}, or remove ${written} if this is intended` },
    });
  }
}
