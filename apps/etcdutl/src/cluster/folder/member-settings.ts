/** The variables of a member's `etcd.env`: its addresses, the production recipe, a restore, and the operator's settings. */
import { isIP } from 'node:net';
import { MEMBER_COMMON_NAME, recipeSettings, variableOf } from '@kv/base/recipe';
import { isLoopback, urlsOf, type MemberAddress } from '../model/addresses.js';
import type { Adoption, Description, ListedMember, Restore } from '../model/description.js';
import { parseEnv, type Variable } from '../model/env-file.js';
import { INSTALLED_DIR, RESTORE_KEY_FILE, REVOKED_FILE } from '../model/member-folder.js';
import { configOf, MOVED_VARIABLE, SUPERSEDES_VARIABLE } from '../model/settings.js';
import { hasFormerCa } from './keys.js';
import type { Files } from './ports.js';
import { trustsOldCa } from './trust.js';

const setting = (flag: string, value: string | undefined, comment?: string): Variable[] =>
  value === undefined
    ? []
    : [{ name: variableOf({ flag }), value, ...(comment !== undefined && { comment }) }];

/** A member cannot listen on a host name. One with aliases may have several interfaces, or be behind NAT. */
function listenHostOf({ host, aliases }: MemberAddress): string {
  return isLoopback(host) || (isIP(host) !== 0 && aliases.length === 0) ? host : '0.0.0.0';
}

const restoreSettings = ({ from, history, at, bumpRevision, snapshot }: Restore): Variable[] => [
  ...setting(
    'initial-restore-from',
    from,
    'The cluster begins with this backup. A restore happens only once, so these settings can stay.',
  ),
  ...(snapshot ? [] : setting('initial-restore-identity', `${INSTALLED_DIR}/${RESTORE_KEY_FILE}`)),
  ...setting('initial-restore-history', history),
  ...setting('initial-restore-at', at),
  ...setting('initial-restore-bump-revision', bumpRevision?.toString()),
];

function recoverySettings({ supersedes = [], moved = {} }: Description): Variable[] {
  const urls = Object.entries(moved).map((pair) => pair.join('='));
  return [
    {
      name: SUPERSEDES_VARIABLE,
      value: supersedes.join(','),
      comment:
        'A restore or a recovery has replaced these clusters. Their members stop when they learn of it.',
    },
    {
      name: MOVED_VARIABLE,
      value: urls.join(','),
      comment:
        'These members have moved. They are dialled here until the member list has caught up.',
    },
  ].filter(({ value }) => value !== '');
}

const TLS_FILES = {
  certFile: `${INSTALLED_DIR}/member.crt`,
  keyFile: `${INSTALLED_DIR}/member.key`,
  caFile: `${INSTALLED_DIR}/ca.crt`,
};

export const REVOCATION_VARIABLES: readonly string[] = [
  'ETCD_CLIENT_CRL_FILE',
  'ETCD_PEER_CRL_FILE',
];
export const REVOKED_PATH: string = `${INSTALLED_DIR}/${REVOKED_FILE}`;

function revocationSettings({ revoked, adoption }: Description): Variable[] {
  if (revoked === undefined) return [];
  return [
    ...setting(
      'peer-crl-file',
      REVOKED_PATH,
      'The member refuses the certificates in this list, which "kvutl cluster revoke" writes.',
    ),
    ...(adoption?.checksClients === false ? [] : setting('client-crl-file', REVOKED_PATH)),
  ];
}

/** In place of the recipe, an adopted cluster gets only what its certificates and its backup need. */
function adoptedSettings(description: Description, adoption: Adoption): Variable[] {
  const { settings, backup, restore } = description;
  const { certFile, keyFile, caFile } = TLS_FILES;
  const isMixed = hasFormerCa(description) && trustsOldCa(description);
  const names = new Set([MEMBER_COMMON_NAME, ...(isMixed ? adoption.peerNames : [])]);
  const isStrict = restore !== undefined || 'ETCD_STRICT_FOUNDING' in settings;
  return [
    ...(isStrict
      ? setting('strict-founding', 'true')
      : setting('initial-cluster-state', 'existing')),
    ...setting('autopilot', 'false', 'The unit would turn this feature on by itself.'),
    ...setting('cert-file', certFile, '"kvutl cluster" maintains the files for TLS.'),
    ...setting('key-file', keyFile),
    ...setting('trusted-ca-file', adoption.checksClients ? caFile : undefined),
    ...setting('peer-cert-file', certFile),
    ...setting('peer-key-file', keyFile),
    ...setting('peer-trusted-ca-file', isMixed ? `${INSTALLED_DIR}/peer-ca.crt` : caFile),
    ...setting(
      'peer-cert-allowed-cn',
      [...names].join(','),
      'One CA issues the certificates of members and users, so the peer port checks the name.',
    ),
    ...setting('backup-dir', backup?.target),
    ...setting('backup-recipient', backup?.isPlain === true ? undefined : backup?.recipient),
  ];
}

export function variablesOf(description: Description, member: ListedMember): Variable[] {
  const { members, joining, token, backup, restore, adoption } = description;
  const edition = description.recipeEdition ?? 1;
  const settings = { ...member.ownSettings, ...member.formerTls, ...description.settings };
  const own = urlsOf(member);
  const listen = urlsOf({ host: listenHostOf(member), port: member.port });
  const list =
    joining?.name === member.name
      ? joining.list
      : members.map((each) => `${each.name}=${urlsOf(each).peerUrl}`).join(',');
  const recipe = adoption
    ? adoptedSettings(description, adoption)
    : recipeSettings({ ...TLS_FILES, backup, edition }).flatMap(({ flag, value, reason }) =>
        setting(flag, value, reason),
      );
  const generated = [
    ...setting(
      'name',
      member.name,
      'Clients and the other members know this member by this name and these URLs.',
    ),
    ...setting('advertise-client-urls', own.clientUrl),
    ...setting('initial-advertise-peer-urls', own.peerUrl),
    ...setting('listen-client-urls', listen.clientUrl),
    ...setting('listen-peer-urls', listen.peerUrl),
    ...setting(
      'listen-metrics-urls',
      listen.metricsUrl,
      'Health checks and metrics need no TLS and no login here, so let only your monitoring reach this port.',
    ),
    ...setting(
      'initial-cluster',
      list,
      'A member without data finds its cluster by this list and this token.',
    ),
    ...setting('initial-cluster-token', token),
    ...setting(
      'auto-promote',
      // etcd lacks the flag, so a member that was taken over does not get it.
      member.takesOver === undefined ? 'true' : undefined,
      'A member that was added or replaced becomes a voter once it has caught up.',
    ),
    ...recipe,
    ...revocationSettings(description),
    ...(restore === undefined ? [] : restoreSettings(restore)),
    ...recoverySettings(description),
  ];
  const added = Object.entries(settings).filter(
    ([name]) => !generated.some((each) => each.name === name),
  );
  return [
    ...generated.map((each) => ({ ...each, value: settings[each.name] ?? each.value })),
    ...added.map(([name, value]) => ({ name, value })),
  ];
}

/** The recipe turns the login by certificate on. An adopted cluster keeps what it had. */
export const needsPassword = (description: Description): boolean =>
  description.adoption !== undefined &&
  !description.members.some((member) => {
    const variables = variablesOf(description, member);
    return configOf(new Map(variables.map(({ name, value }) => [name, value]))).takesCertificates;
  });

/** The credentials of a bucket may be the operator's edit, so they are read from a member's file. */
export function bucketSettingsOf(
  files: Pick<Files, 'read'>,
  { members: [first], settings }: Description,
): Record<string, string> {
  const path = `${first?.name ?? ''}/etcd.env`;
  return { ...settings, ...Object.fromEntries(parseEnv(files.read(path) ?? '', path)) };
}
