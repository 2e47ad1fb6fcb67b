/** `kvutl cluster issue` and `renew`. */
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import { failure } from '../../utility.js';
import { checkName } from './addresses.js';
import { loadChecked, unlistedUsers } from './check.js';
import type { Draft } from './draft.js';
import { asRoot, hasExpired } from './keys.js';
import {
  commandOf,
  doctorSteps,
  expiryOf,
  installSteps,
  userSteps,
  type Report,
} from './next-steps.js';
import { render } from './render.js';

export interface IssueOptions {
  readonly prefixes?: readonly string[];
  readonly isReadOnly?: boolean;
  readonly roles?: readonly string[];
  /** The HTTP gateway and the gRPC proxy refuse a certificate with a common name. */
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

export async function issue(
  draft: Draft,
  name: string,
  options: IssueOptions = {},
): Promise<Report> {
  const { prefixes = [], roles = [], isReadOnly = false, isNameless = false, days } = options;
  checkRequest(name, options);
  const { description } = await loadChecked(draft);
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
  const next = users.includes(name)
    ? description
    : {
        ...description,
        users: [...users, name],
        ...(isNameless && { nameless: [...nameless, name] }),
      };
  const own = `users/${name}`;
  const renews = (folder: string, cert: string): boolean =>
    folder === own && (days !== undefined || hasExpired(draft, cert));
  render(draft, next, { days, renews });
  const lines = [
    `The certificate of ${name} is in ${draft.shown(own)}.`,
    `It expires ${expiryOf(draft, next, name)}`,
  ];
  if (prefixes.length + roles.length > 0) {
    const rights = { prefixes, roles, access: isReadOnly ? 'read' : 'readwrite' } as const;
    await draft.ports.cluster.grant(asRoot(draft, next.members), name, rights);
    for (const role of roles) lines.push(`The user ${name} has the role ${role}.`);
    for (const prefix of prefixes)
      lines.push(
        `The user ${name} may ${isReadOnly ? 'read' : 'read and write'} the keys under ${prefix}`,
      );
  } else if (isNameless) {
    lines.push('It names no user, so its holder must also log in with a password.');
  } else if (name !== 'root') {
    lines.push(
      'No user or permission was changed. To create the user with access to a prefix, run:',
      commandOf(draft, 'issue', name, '--prefix', `/${name}/`),
    );
  }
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
