/** `kvutl cluster set`: changes a setting of all members. */
import { variableOf } from '@kv/base/recipe';
import { failure, Hint } from '../../utility.js';
import type { Description, SshLogin } from '../model/description.js';
import { parseEnv } from '../model/env-file.js';
import {
  shownSetting,
  SMALL_MEMBER,
  smallMemberOf,
  withSmallMember,
} from '../model/small-member.js';
import { loadChecked } from './check.js';
import type { Draft } from './draft.js';
import { BACKUP_KEY_FILE, backupKeyProblem, requireRecipients, withBackupTarget } from './keys.js';
import { variablesOf } from './member-settings.js';
import { backupSteps, installSteps, type Report } from './next-steps.js';
import { render } from './render.js';

/** Values by the names of their variables. Undefined returns a variable to the recipe, or to its default. */
export type Settings = Readonly<Record<string, string | undefined>>;

const REFUSALS: readonly (readonly [RegExp, string])[] = [
  [/^ETCD_(NAME|ADVERTISE_CLIENT_URLS|INITIAL_ADVERTISE_PEER_URLS)$/, 'each member has its own'],
  [
    /^ETCD_(INITIAL_CLUSTER.*|JOIN)$/,
    'change the members with `kvutl cluster add`, `replace` and `remove`',
  ],
  [/^ETCD_INITIAL_RESTORE_/, 'use `kvutl cluster restore`'],
  [/^ETCD_FORCE_NEW_CLUSTER$/, 'each of them would become a cluster of its own'],
  [/^ETCD_LEADER_PRIORITY$/, 'equal priorities have no effect, so write small-member=NAME instead'],
  [/^ETCD_CONFIG_FILE$/, 'they would ignore all their other settings'],
  [
    /^ETCD_WAL_DIR$/,
    'a cluster that is created with authentication on, or from a backup, must keep its WAL in the data directory',
  ],
];

/** Accepts the name of a variable, or that of a flag without its dashes. */
export function variableNamed(name: string): string {
  if (/^[A-Z][A-Z\d_]*$/.test(name)) return name;
  if (/^[a-z][a-z\d-]*$/.test(name)) return variableOf({ flag: name });
  throw failure(
    `${JSON.stringify(name)} is neither a flag such as log-level nor a variable such as AWS_REGION`,
  );
}

/** Reads `NAME=VALUE` arguments. A bare name takes its value from `env`, which keeps a secret off the command line. */
export function parseSettings(args: readonly string[], env: Settings): Settings {
  return Object.fromEntries(
    args.map((argument) => {
      const [given = '', ...parts] = argument.split('=');
      const name = variableNamed(given);
      const value = (parts.length > 0 ? parts.join('=') : env[given]) ?? '';
      if (value !== '') return [name, value];
      throw failure(
        `${given} has no value: write ${given}=VALUE, or remove the setting with --unset`,
      );
    }),
  );
}

export async function withSettings(
  draft: Draft,
  description: Description,
  changes: Settings,
): Promise<Description> {
  const { ETCD_BACKUP_DIR: target, [SMALL_MEMBER]: small, ...others } = changes;
  const settings = new Map(Object.entries(description.settings));
  for (const [name, value] of Object.entries(others)) {
    if (value === undefined) {
      settings.delete(name);
      continue;
    }
    const reason = REFUSALS.find(([names]) => names.test(name))?.[1];
    if (reason !== undefined) throw failure(`${name} cannot be set for all members: ${reason}`);
    settings.set(name, value);
  }
  const members = description.members.map((member) => {
    if (member.ownSettings === undefined) return member;
    const kept = Object.entries(member.ownSettings).filter(([name]) => !(name in changes));
    return { ...member, ownSettings: Object.fromEntries(kept) };
  });
  let next: Description = { ...description, members, settings: Object.fromEntries(settings) };
  if (SMALL_MEMBER in changes) next = withSmallMember(next, small);
  if (target !== undefined) next = await withBackupTarget(draft, next, target);
  else if ('ETCD_BACKUP_DIR' in changes) next = { ...next, backup: undefined };
  const recipients = 'ETCD_BACKUP_RECIPIENT' in changes && next.settings['ETCD_BACKUP_RECIPIENT'];
  if (typeof recipients === 'string') await requireRecipients(recipients);
  // An operator who keeps the key elsewhere gets a warning instead.
  if ('ETCD_BACKUP_RECIPIENT' in changes && draft.read(BACKUP_KEY_FILE) !== undefined) {
    const problem = await backupKeyProblem(draft, next);
    if (problem !== undefined) {
      throw failure(
        `with this backup-recipient, the folder could not restore the backup: ${problem}`,
        new Hint(
          `also list the public key of ${BACKUP_KEY_FILE}, after a comma, or first append the new secret key to that file.`,
        ),
      );
    }
  }
  await requireValid(draft, description, next);
  return next;
}

/** One member stands for all. Its edits are left out, so that a wrong one does not block the `set` that corrects it. */
async function requireValid(draft: Draft, before: Description, after: Description): Promise<void> {
  const settingsOf = (description: Description): Map<string, string> =>
    new Map(
      description.members
        .slice(0, 1)
        .flatMap((member) => variablesOf(description, member))
        .map(({ name, value }) => [name, value]),
    );
  const problem = await draft.ports.settingsProblem(settingsOf(after), settingsOf(before));
  if (problem !== undefined) throw failure(problem);
}

function isSet(draft: Draft, description: Description, variable: string): boolean {
  if (variable === SMALL_MEMBER) return smallMemberOf(description) !== undefined;
  const { members, settings } = description;
  const paths = members.map(({ name }) => `${name}/etcd.env`);
  return (
    variable in settings ||
    paths.some((path) => parseEnv(draft.read(path) ?? '', draft.shown(path)).has(variable))
  );
}

/** Programs on the JSON gateway that log in with an issued folder lose all access without this setting. */
function gatewayWarning(before: Description, after: Description): readonly string[] {
  const takesUsers = (description: Description): boolean =>
    description.members.some((member) =>
      variablesOf(description, member).some(
        ({ name, value }) => name === 'ETCD_GATEWAY_CERT_AUTH' && /^(1|t|true)$/i.test(value),
      ),
    );
  if (!takesUsers(before) || takesUsers(after)) return [];
  return [
    "Warning: once this is applied, /v3/ refuses every certificate with a user's name. Programs that use one there, such as Patroni and etcd3gw, lose their access, and Patroni demotes its primary.",
  ];
}

/** The applications' folders say which member is the small one. */
function endpointSteps(draft: Draft, before: Description, after: Description): Report {
  if (smallMemberOf(before) === smallMemberOf(after) || after.users.length < 2) return [];
  return [
    `Give each application its folder from ${draft.shown('users')} again: it says which endpoints to prefer.`,
  ];
}

export async function set(draft: Draft, changes: Settings, ssh?: SshLogin): Promise<Report> {
  const overrides = Object.keys(changes);
  if (overrides.length === 0 && ssh === undefined)
    throw failure('name a setting, as in log-level=debug, or give --unset');
  const { description } = await loadChecked(draft);
  const unknown = overrides.find(
    (name) => changes[name] === undefined && !isSet(draft, description, name),
  );
  if (unknown !== undefined)
    throw failure(`${shownSetting(unknown)} cannot be unset, because no member has it`);
  const next = await withSettings(draft, description, changes);
  const login = { ...next.ssh, ...ssh };
  render(draft, ssh ? { ...next, ssh: login } : next, { overrides });
  draft.write();
  const ofSsh = ssh
    ? [
        `ssh will log in as ${login.user ?? 'its usual user'}, on ${login.port === undefined ? 'its usual port' : `port ${login.port}`}.`,
      ]
    : [];
  if (overrides.length === 0) return ofSsh;
  return [
    ...ofSsh,
    `The settings are written: ${overrides.map((name) => shownSetting(name) + (changes[name] === undefined ? ' is unset' : '')).join(', ')}.`,
    ...gatewayWarning(description, next),
    ...endpointSteps(draft, description, next),
    ...('ETCD_BACKUP_DIR' in changes ? backupSteps(draft, next) : []),
    ...installSteps(draft, next.members),
  ];
}
