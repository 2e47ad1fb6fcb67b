/** `kvutl cluster issue` and `renew`. */
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import { failure, Hint } from '../../utility.js';
import { issueUser } from '../certificates/index.js';
import { checkName } from '../model/addresses.js';
import type { Description } from '../model/description.js';
import { loadChecked, unlistedUsers } from './check.js';
import type { Draft } from './draft.js';
import { serialsAt } from './issued.js';
import { asRoot, authorityOf, hasExpired, hasFormerCa, signerOf } from './keys.js';
import { needsPassword } from './member-settings.js';
import {
  commandOf,
  doctorSteps,
  expiryOf,
  installSteps,
  userSteps,
  type Report,
} from './next-steps.js';
import { render } from './render.js';
import { userCertificate } from './revoke.js';

export interface IssueOptions {
  readonly prefixes?: readonly string[];
  readonly isReadOnly?: boolean;
  readonly roles?: readonly string[];
  /** The gRPC proxy refuses a certificate with a common name, and so does the JSON gateway without `--gateway-cert-auth`. */
  readonly isNameless?: boolean;
  readonly days?: number | undefined;
}

function checkRequest(
  name: string,
  { prefixes = [], roles = [], isReadOnly = false, isNameless = false }: IssueOptions,
): void {
  checkName(name, 'user');
  if (name.toLowerCase() === MEMBER_COMMON_NAME) {
    throw failure(
      `${name} is the name in the members' certificates, so a user with it could act as a member`,
    );
  }
  // An unset shell variable must not grant every key.
  if (prefixes.includes('')) throw failure('--prefix must not be empty');
  if (isReadOnly && prefixes.length === 0) throw failure('--read-only needs --prefix');
  if (isNameless && prefixes.length + roles.length > 0)
    throw failure('--no-user cannot be combined with --prefix or --role');
  if (name === 'root' && prefixes.length > 0)
    throw failure('root may use every key, so --prefix cannot limit it');
}

/** A certificate holds only a name. Creating a deleted user again would give the access back to every certificate with that name. */
async function requireRevoked(draft: Draft, description: Description, name: string): Promise<void> {
  const { cluster, nowMs } = draft.ports;
  const serials = serialsAt(draft, userCertificate(name));
  const cause = description.restore ? 'was deleted or lost by the restore' : 'was deleted';
  const refusal = `the user ${name} ${cause}, and its earlier certificates would work again`;
  const apply = `\`${draft.command('apply')}\`, and repeat this command.`;
  if (serials.some((serial) => description.revoked?.includes(serial) !== true))
    throw failure(
      refusal,
      new Hint(`run \`${draft.command('revoke', `users/${name}`)}\` and ${apply}`),
    );
  const serial = description.revoked?.findLast((each) => serials.includes(each));
  if (serial === undefined) return;
  // A certificate with a revoked number shows whether a member has the list. It is never stored.
  const sample = issueUser(authorityOf(draft, signerOf(description)), { name, serial, nowMs });
  const probes = await Promise.all(
    description.members.map((member) => {
      const { endpoints, tls } = asRoot(draft, [member]);
      return cluster.probe({ endpoints, tls: { ...tls, ...sample } });
    }),
  );
  if (probes.some(({ outcome }) => outcome === 'serves'))
    throw failure(
      `${refusal}, because not every member has their revocation`,
      new Hint(`run ${apply}`),
    );
}

/** `created` lacks the users that were created in format 1. For those, a role that has outlived its user shows the deletion. */
function wasCreated(
  draft: Draft,
  description: Description,
  name: string,
  hasRole: boolean,
): boolean {
  if (description.created?.includes(name) === true) return true;
  const serials = serialsAt(draft, userCertificate(name));
  return hasRole && !serials.some((serial) => description.revoked?.includes(serial));
}

/** Whether the user was created after the point to which the cluster was last restored, but before that restore. */
function isLostByRestore({ createdAt, restore }: Description, name: string): boolean {
  const revision = new Map(Object.entries(createdAt ?? {})).get(name);
  const { startRevision, bumpRevision = 0 } = restore ?? {};
  if (revision === undefined || startRevision === undefined) return false;
  return startRevision - bumpRevision <= revision && revision < startRevision;
}

export async function issue(
  draft: Draft,
  name: string,
  options: IssueOptions = {},
): Promise<Report> {
  const { prefixes = [], roles = [], isReadOnly = false, isNameless = false, days } = options;
  checkRequest(name, options);
  const { description, views } = await loadChecked(draft);
  const twin = description.users.find(
    (each) => each !== name && each.toLowerCase() === name.toLowerCase(),
  );
  if (twin !== undefined)
    throw failure(`there is a user ${twin}; names must differ in more than case`);
  const { users, nameless = [] } = description;
  if (users.includes(name) && nameless.includes(name) !== isNameless) {
    throw failure(
      `the certificate of ${name} was issued ${isNameless ? 'without' : 'with'} --no-user; do the same, or choose another name`,
    );
  }
  const { cluster } = draft.ports;
  const { members, created = [] } = description;
  const grants = prefixes.length + roles.length > 0;
  const account = grants ? await cluster.account(asRoot(draft, members), name) : undefined;
  const asksCluster = !grants && views.length > 0;
  const listed = asksCluster ? await cluster.users(asRoot(draft, members)) : undefined;
  const isAbsent = (account?.exists ?? listed?.includes(name)) === false;
  const roleGrants = prefixes.length > 0 ? account?.roleGrants : undefined;
  const isPasswordOnly = needsPassword(description);
  // A user that is created without a password can never get one.
  if (isPasswordOnly && account?.exists === false) {
    throw failure(
      `this cluster takes no certificate as a login, so ${name} could never log in without a password`,
      new Hint(
        `first run \`kvctl user add ${name}\`, which asks for one, and repeat this command.`,
      ),
    );
  }
  const isLost = isAbsent && isLostByRestore(description, name);
  if (isAbsent && !isLost && wasCreated(draft, description, name, roleGrants !== undefined))
    await requireRevoked(draft, description, name);
  const isCreated = grants || (created.includes(name) && (!isAbsent || isLost));
  const next = {
    ...description,
    users: [...new Set([...users, name])],
    ...(isNameless && { nameless: [...new Set([...nameless, name])] }),
    created: [...created.filter((each) => each !== name), ...(isCreated ? [name] : [])],
    ...(grants &&
      isAbsent && { createdAt: { ...description.createdAt, [name]: views[0]?.revision ?? 0 } }),
  };
  const own = `users/${name}`;
  // The files of a name that was taken off the list are not handed out again.
  const renews = (folder: string, cert: string): boolean =>
    folder === own && (days !== undefined || hasExpired(draft, cert) || !users.includes(name));
  render(draft, next, { days, renews });
  const lines = [
    `The certificate of ${name} is in ${draft.shown(own)}.`,
    `It expires ${expiryOf(draft, next, name)}`,
  ];
  if (account !== undefined) {
    const rights = { prefixes, roles, access: isReadOnly ? 'read' : 'readwrite' } as const;
    await cluster.grant(asRoot(draft, next.members), name, rights);
    for (const role of roles) lines.push(`The user ${name} has the role ${role}.`);
    for (const prefix of prefixes)
      lines.push(
        `The user ${name} may ${isReadOnly ? 'read' : 'read and write'} the keys under ${prefix}`,
      );
    if (isLost)
      lines.push(
        `The restore had lost ${name}, so its earlier certificates work again. If you had deleted it to end their access, run \`${draft.command('revoke', `users/${name}`)}\`.`,
      );
    if (roleGrants?.length)
      lines.push(
        `Its role ${name} existed already, and had these rights: ${roleGrants.join('; ')}.`,
      );
    if (!account.isAuthOn)
      lines.push(
        'Warning: authentication is off, so every client may read and write ALL keys until you run `kvctl auth enable` (docs/guides/users.md).',
      );
  } else if (isNameless) {
    lines.push('It names no user, so its holder must also log in with a password.');
  } else if (listed?.includes(name) === true) {
    lines.push(`The user ${name} exists in the cluster, and keeps its roles.`);
  } else if (name !== 'root') {
    lines.push(
      'No user or permission was changed. To create the user with access to a prefix, run:',
      commandOf(draft, 'issue', name, '--prefix', `/${name}/`),
    );
  }
  if (isPasswordOnly && !isNameless)
    lines.push(`This cluster takes no certificate as a login, so ${name} also needs its password.`);
  draft.write();
  return [
    ...lines,
    '',
    'Next, give the application a copy of that folder. It needs ca.crt, client.crt, client.key, and the endpoints in client.env.',
  ];
}

export async function renew(draft: Draft, days?: number): Promise<Report> {
  const found = await loadChecked(draft);
  const { description } = found;
  if (hasFormerCa(description) && description.caStep === 1) {
    throw failure(
      'the members still have their certificates from before the adoption, which this folder cannot renew',
      new Hint(`run \`${draft.command('replace-ca')}\`, which gives them new ones.`),
    );
  }
  await unlistedUsers(draft, found);
  render(draft, description, { days, renews: () => true });
  draft.write();
  return [
    'The certificates are renewed. The members load them without a restart.',
    `They expire ${expiryOf(draft, description, 'root')}`,
    ...installSteps(draft, description.members),
    ...userSteps(draft, description),
    ...doctorSteps(draft),
  ];
}
