/** The variables of a member's `etcd.env`: its addresses, the production recipe, a restore, and the operator's settings. */
import { isIP } from 'node:net';
import { recipeSettings, variableOf } from '@kv/base/recipe';
import { isLoopback, urlsOf, type MemberAddress } from './addresses.js';
import type { Description, Restore } from './description.js';
import type { Variable } from './env-file.js';
import { INSTALLED_DIR, RESTORE_KEY_FILE } from './member-folder.js';

const setting = (flag: string, value: string | undefined, comment?: string): Variable[] =>
  value === undefined
    ? []
    : [{ name: variableOf({ flag }), value, ...(comment !== undefined && { comment }) }];

/** A member cannot listen on a host name. One with aliases may have several interfaces, or be behind NAT. */
function listenHostOf({ host, aliases }: MemberAddress): string {
  return isLoopback(host) || (isIP(host) !== 0 && aliases.length === 0) ? host : '0.0.0.0';
}

const restoreSettings = ({ from, history, at, bumpRevision }: Restore): Variable[] => [
  ...setting(
    'initial-restore-from',
    from,
    'The cluster begins with this backup. A restore happens only once, so these settings can stay.',
  ),
  ...setting('initial-restore-identity', `${INSTALLED_DIR}/${RESTORE_KEY_FILE}`),
  ...setting('initial-restore-history', history),
  ...setting('initial-restore-at', at),
  ...setting('initial-restore-bump-revision', bumpRevision?.toString()),
];

export function variablesOf(description: Description, member: MemberAddress): Variable[] {
  const { members, joining, token, backup, restore, settings } = description;
  const own = urlsOf(member);
  const listen = urlsOf({ ...member, host: listenHostOf(member) });
  const list =
    joining?.name === member.name
      ? joining.list
      : members.map((each) => `${each.name}=${urlsOf(each).peerUrl}`).join(',');
  const recipe = recipeSettings({
    certFile: `${INSTALLED_DIR}/member.crt`,
    keyFile: `${INSTALLED_DIR}/member.key`,
    caFile: `${INSTALLED_DIR}/ca.crt`,
    backup,
  });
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
      'true',
      'A member that was added or replaced becomes a voter once it has caught up.',
    ),
    ...recipe.flatMap(({ flag, value, reason }) => setting(flag, value, reason)),
    ...(restore === undefined ? [] : restoreSettings(restore)),
  ];
  const added = Object.entries(settings).filter(
    ([name]) => !generated.some((each) => each.name === name),
  );
  return [
    ...generated.map((each) => ({ ...each, value: settings[each.name] ?? each.value })),
    ...added.map(([name, value]) => ({ name, value })),
  ];
}
