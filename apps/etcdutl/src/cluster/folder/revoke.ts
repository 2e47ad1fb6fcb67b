/** `kvutl cluster revoke`: ends all certificates of a user or a member. `remove` and `replace` do the same for the member that leaves. */
import { failure, Hint } from '../../utility.js';
import { checkName } from '../model/addresses.js';
import type { Description } from '../model/description.js';
import { parseEnv } from '../model/env-file.js';
import { loadChecked } from './check.js';
import type { Draft } from './draft.js';
import { serialsAt } from './issued.js';
import { asRoot, BACKUP_KEY_FILE, signerOf } from './keys.js';
import { REVOCATION_VARIABLES, REVOKED_PATH } from './member-settings.js';
import { commandOf, installSteps, type Report } from './next-steps.js';
import { render } from './render.js';
import { trustsOldCa } from './trust.js';

const memberCertificate = (name: string): string => `${name}/member.crt`;
export const userCertificate = (name: string): string => `users/${name}/client.crt`;

const withRevoked = (description: Description, serials: readonly string[]): Description => ({
  ...description,
  revoked: [...new Set([...(description.revoked ?? []), ...serials])],
});

/** A member reads one list for each port, so ours cannot stand beside the operator's. */
function foreignList(draft: Draft, { members }: Description): string | undefined {
  for (const path of members.map(({ name }) => `${name}/etcd.env`)) {
    const settings = parseEnv(draft.read(path) ?? '', draft.shown(path));
    const name = REVOCATION_VARIABLES.find(
      (each) => (settings.get(each) ?? REVOKED_PATH) !== REVOKED_PATH,
    );
    if (name !== undefined) return `${name} in ${draft.shown(path)} names a list of your own`;
  }
  return undefined;
}

function unknownNotes(draft: Draft, description: Description, name: string): Report {
  const { unknownUpToCa = 0, ca } = description;
  const oldestTrusted = trustsOldCa(description) ? ca : signerOf(description);
  if (unknownUpToCa < oldestTrusted) return [];
  return [
    `Warning: ${name} may have certificates that this folder does not know: from another copy of it, from before an adoption, or from release 0.5.0 if files were deleted from ${draft.shown('retired')}. Only \`${draft.command('replace-ca')}\` ends those.`,
  ];
}

/** Revokes the certificates of a member that leaves. That must not keep it from leaving, so an obstacle is only reported. */
export function revokeLeaving(
  draft: Draft,
  description: Description,
  name: string,
): { readonly description: Description; readonly lines: Report } {
  const serials = serialsAt(draft, memberCertificate(name));
  const obstacle = foreignList(draft, description);
  if (obstacle !== undefined) {
    const line = `Warning: the old key of ${name} stays valid, because ${obstacle}. Add these serial numbers to it: ${serials.join(', ')}.`;
    return { description, lines: [line] };
  }
  return {
    description: withRevoked(description, serials),
    lines: [
      `The old certificates of ${name} are revoked once the other members have this change.`,
      ...unknownNotes(draft, description, name),
    ],
  };
}

interface Holder {
  readonly kind: 'member' | 'user';
  readonly name: string;
  readonly serials: readonly string[];
}

function holderOf(draft: Draft, { members, users }: Description, argument: string): Holder {
  const [, prefix, name = ''] = /^(users\/|members\/)?(.*)$/s.exec(argument) ?? [];
  checkName(name, 'user');
  const candidates: Holder[] = [
    { kind: 'member', name, serials: serialsAt(draft, memberCertificate(name)) },
    { kind: 'user', name, serials: serialsAt(draft, userCertificate(name)) },
  ];
  const isListed = ({ kind }: Holder): boolean =>
    kind === 'user' ? users.includes(name) : members.some((each) => each.name === name);
  const [holder, twin] = candidates.filter(
    (each) =>
      (prefix === undefined || prefix === `${each.kind}s/`) &&
      (each.serials.length > 0 || isListed(each)),
  );
  if (twin !== undefined)
    throw failure(`${name} is a member and a user; write members/${name} or users/${name}`);
  if (holder !== undefined) return holder;
  throw failure(
    `this folder knows no certificate of ${argument}, so nothing was revoked`,
    new Hint(
      `if you have the certificate, give --serial with the number that \`openssl x509 -noout -serial -in FILE\` prints. Otherwise only \`${draft.command('replace-ca')}\` ends it.`,
    ),
  );
}

function parseSerial(text: string): string {
  const digits = text.toLowerCase().replace(/^serial=|^0x|:/g, '');
  if (!/^[\da-f]{1,42}$/.test(digits))
    throw failure(`--serial takes a number in hexadecimal, and not ${JSON.stringify(text)}`);
  const short = digits.replace(/^0+(?=.)/, '');
  return short.length % 2 === 0 ? short : `0${short}`;
}

/** A member loses its link to each one that presents a revoked certificate. With two such members, no order of installs keeps the quorum. */
async function requireOneAtATime(
  draft: Draft,
  { members, revoked = [] }: Description,
): Promise<void> {
  const serials = await Promise.all(
    members.map((each) => draft.ports.cluster.presentedSerial(asRoot(draft, [each]))),
  );
  const affected = members.filter((_, index) => revoked.includes(serials[index] ?? ''));
  if (affected.length < 2) return;
  throw failure(
    `${affected.map(({ name }) => name).join(' and ')} would present revoked certificates at the same time, which could cost the quorum`,
    new Hint(
      `first run \`${draft.command('apply')}\`. To revoke the keys of several members together, run \`${draft.command('renew')}\` before that.`,
    ),
  );
}

function whatRemains(draft: Draft, { backup }: Description, { kind, name }: Holder): Report {
  const ofBackup =
    backup?.isPlain === true
      ? 'The backup is not encrypted, so a thief who can reach its target can read it.'
      : `A thief who has ${BACKUP_KEY_FILE} and can reach the backup can still read it, also its future files (docs/guides/encrypt-backups.md).`;
  return [
    kind === 'member'
      ? "A thief who had the member's machine still has its copy of the data, and the credentials among its settings, such as those of a bucket. Change those."
      : `A thief keeps what ${name} could read, so change the secrets that are stored there.`,
    ...(kind === 'user' && name === 'root'
      ? ['Check the users, the roles and the members for ones that a thief has added.']
      : []),
    ...(backup === undefined ? [] : [ofBackup]),
    `If the whole folder has leaked, also run \`${draft.command('replace-ca')}\`.`,
  ];
}

function withoutUser(description: Description, name: string): Description {
  const others = (names: readonly string[]): string[] => names.filter((each) => each !== name);
  const { users, nameless } = description;
  return { ...description, users: others(users), nameless: nameless && others(nameless) };
}

function requireRevocable(draft: Draft, description: Description, holder?: Holder): void {
  const obstacle = foreignList(draft, description);
  if (obstacle !== undefined) {
    throw failure(
      `nothing was revoked, because ${obstacle}`,
      new Hint(
        `add ${holder?.serials.join(', ') ?? 'the serial numbers'} to that list. Or remove the setting with \`${draft.command('set', '--unset', 'NAME')}\`, and give each number in your list with --serial.`,
      ),
    );
  }
  if (holder?.kind === 'user' && description.adoption?.checksClients === false) {
    throw failure(
      'this cluster does not ask clients for certificates, so a revocation would lock out nobody',
      new Hint("change the user's password, or delete the user."),
    );
  }
  const member = description.members.find(({ name }) => name === holder?.name);
  if (holder?.kind === 'member' && member?.formerTls !== undefined) {
    throw failure(
      `${member.name} still needs its certificate from before the adoption`,
      new Hint(`finish \`${draft.command('replace-ca')}\`, which ends all such certificates.`),
    );
  }
}

/** Root and the members get new certificates at once. Another user gets one only from `issue`. */
export async function revoke(
  draft: Draft,
  argument: string | undefined,
  serialArguments: readonly string[] = [],
): Promise<Report> {
  const given = serialArguments.map(parseSerial);
  if (argument === undefined && given.length === 0)
    throw failure('name a user or a member, or give --serial');
  const { description } = await loadChecked(draft);
  const holder = argument === undefined ? undefined : holderOf(draft, description, argument);
  requireRevocable(draft, description, holder);
  const serials = [...new Set([...(holder?.serials ?? []), ...given])];
  const ended = holder?.kind === 'user' && holder.name !== 'root' ? holder.name : undefined;
  const next = withRevoked(
    ended === undefined ? description : withoutUser(description, ended),
    serials,
  );
  if (holder?.kind !== 'user' || given.length > 0) await requireOneAtATime(draft, next);
  const reissued = next.users.filter((name) =>
    serialsAt(draft, userCertificate(name)).some((serial) => serials.includes(serial)),
  );
  const before = reissued.map((name) => draft.read(userCertificate(name)));
  render(draft, next);
  for (const file of ended === undefined ? [] : ['client.key', 'client.crt'])
    draft.supersede(`users/${ended}/${file}`, undefined);
  for (const file of ended === undefined ? [] : ['ca.crt', 'client.env'])
    draft.put(`users/${ended}/${file}`, undefined);
  draft.write();
  const count = `${serials.length} ${serials.length === 1 ? 'certificate' : 'certificates'}`;
  return [
    `The revocation list now has ${count}${holder ? ` of ${holder.name}` : ' that you named'}. NOTHING IS REVOKED until the members have that list. They then also close the open connections.`,
    ...reissued
      .filter((name, index) => draft.read(userCertificate(name)) !== before[index])
      .map((name) => `${draft.shown(`users/${name}`)} has a new key. Update its copies.`),
    ...(holder ? unknownNotes(draft, description, holder.name) : []),
    ...(holder ? whatRemains(draft, description, holder) : []),
    ...installSteps(draft, next.members),
    ...(ended === undefined
      ? []
      : [
          `The user ${ended} keeps its roles. To give it a new key, run:`,
          commandOf(
            draft,
            'issue',
            ended,
            ...(description.nameless?.includes(ended) ? ['--no-user'] : []),
          ),
        ]),
  ];
}
