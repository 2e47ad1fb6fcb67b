/**
 * `kvutl cluster replace-ca`. Files of two consecutive steps work together, and others do not. So each step is written only after every
 * member has shown in a TLS handshake that it has the previous one.
 */
import { failure, Hint } from '../../utility.js';
import { issueUser, loadAuthority, type Credentials } from '../certificates/index.js';
import { urlsOf } from '../model/addresses.js';
import type { Description } from '../model/description.js';
import { namesInSetting } from '../model/member-folder.js';
import { loadChecked, unlistedUsers } from './check.js';
import type { Draft } from './draft.js';
import {
  authorityOf,
  BACKUP_KEY_FILE,
  certificateOfCa,
  hasExpired,
  hasFormerCa,
  putAuthority,
  signerOf,
} from './keys.js';
import {
  applicationsOf,
  chainNotes,
  commandOf,
  doctorSteps,
  installSteps,
  userSteps,
  type Report,
} from './next-steps.js';
import type { Probe } from './ports.js';
import { render, type RenderOptions } from './render.js';
import { appendedCas, trustedOf } from './trust.js';

export interface ReplaceCaOptions {
  readonly ca?: Credentials | undefined;
  readonly areUsersUpdated?: boolean;
  readonly isAtOnce?: boolean;
}

const STEPS = {
  1: { effect: 'members and users trust the new CA beside the old one', next: 2 },
  2: { effect: 'members and users get certificates from the new CA', next: 3 },
  3: { effect: 'members and users stop trusting the old CA', next: undefined },
} as const;

const KEEP_A_COPY = 'Update your copy of the folder, because it has a new key.';

export async function replaceCa(draft: Draft, options: ReplaceCaOptions = {}): Promise<Report> {
  const found = await loadChecked(draft);
  const { description } = found;
  const unlisted = await unlistedUsers(draft, found);
  const { ca, caStep } = description;
  const given = options.ca && loadAuthority({ ...options.ca, nowMs: draft.ports.nowMs });
  if (given?.trusted === certificateOfCa(draft, ca))
    throw failure('the cluster already has the CA of --ca-cert');
  if (options.isAtOnce === true) return replaceAtOnce(draft, description, given);
  if (caStep === undefined) {
    // The last check needs the old CA, so it must be usable before the first step.
    authorityOf(draft, ca);
    putAuthority(draft, ca + 1, given);
    const report = writeStep(draft, description, 1, unlisted);
    return [...report, ...chainNotes(draft, { ...description, caStep: 1 }), KEEP_A_COPY];
  }
  if (given !== undefined && given.trusted !== certificateOfCa(draft, ca + 1)) {
    throw failure('a replacement by another CA is in progress; finish it first, without --ca-cert');
  }
  await checkArrival(draft, description, caStep);
  const { next } = STEPS[caStep];
  if (next === undefined) {
    render(draft, { ...description, ca: ca + 1, caStep: undefined });
    draft.write();
    return [
      'The CA is replaced. No member accepts a certificate of the old one.',
      ...appendedFiles(draft, description).map(
        (path) => `Warning: ${draft.shown(path)} still has a CA that you have appended.`,
      ),
      ...backupNotes(description),
    ];
  }
  const applications = [...applicationsOf(description), ...unlisted];
  if (hasFormerCa(description)) applications.push('all applications from before the adoption');
  if (applications.length > 0 && options.areUsersUpdated !== true) {
    throw failure(
      `the members have step ${caStep}, but the next step locks out an application that lacks it`,
      new Hint(
        `once ${applications.join(', ')} use the present files in ${draft.shown('users')}, add --users-updated.`,
      ),
    );
  }
  return writeStep(draft, description, next, unlisted);
}

const backupNotes = ({ backup }: Description): Report =>
  backup === undefined || backup.isPlain === true
    ? []
    : [
        `An old copy of the folder can still read the backup, also its future files. If a copy has leaked, change ${BACKUP_KEY_FILE} too (docs/guides/encrypt-backups.md).`,
      ];

/** Returns the `ca.crt` files to which the operator has appended a CA. */
const appendedFiles = (draft: Draft, description: Description): string[] =>
  [
    ...description.members.map(({ name }) => `${name}/ca.crt`),
    ...description.users.map((name) => `users/${name}/ca.crt`),
  ].filter(
    (path) =>
      appendedCas(draft, description, draft.read(path), path.startsWith('users/')).length > 0,
  );

/** Gives the members certificates from the new CA, in place of those from before an adoption. */
function renderWithOwnCertificates(
  draft: Draft,
  description: Description,
  options?: RenderOptions,
): void {
  const members = description.members.map((each) => ({ ...each, formerTls: undefined }));
  render(draft, { ...description, members }, options);
  for (const { name, formerTls = {} } of description.members) {
    for (const file of Object.values(formerTls).flatMap((value) => namesInSetting(value)))
      draft.supersede(`${name}/${file}`, undefined);
  }
}

function writeStep(
  draft: Draft,
  description: Description,
  caStep: 1 | 2 | 3,
  unlisted: readonly string[],
): Report {
  renderWithOwnCertificates(draft, { ...description, caStep });
  draft.write();
  const flags =
    caStep < 3 &&
    (applicationsOf(description).length + unlisted.length > 0 || hasFormerCa(description))
      ? ['--users-updated']
      : [];
  return [
    `Step ${caStep} of 3 is written: ${STEPS[caStep].effect}.`,
    ...installSteps(draft, description.members),
    ...userSteps(draft, description),
    ...(caStep === 2 && description.adoption?.checksClients === true && hasFormerCa(description)
      ? [
          `Give each application from before the adoption a certificate from \`${draft.command('issue', 'NAME')}\`.`,
        ]
      : []),
    caStep < 3 ? 'Then take the next step:' : 'Then confirm that the old CA is refused:',
    commandOf(draft, 'replace-ca', ...flags),
  ];
}

function replaceAtOnce(
  draft: Draft,
  description: Description,
  given: Credentials | undefined,
): Report {
  const ca = description.ca + (description.caStep === undefined ? 1 : 2);
  putAuthority(draft, ca, given);
  // This may follow a theft, so no earlier CA stays trusted.
  const appended = appendedFiles(draft, description);
  for (const path of appended) draft.supersede(path, undefined);
  renderWithOwnCertificates(
    draft,
    { ...description, ca, caStep: undefined },
    { renews: () => true, supersedesCopies: true },
  );
  draft.write();
  return [
    'The CA is replaced in the folder. Members and applications with the old files cannot connect to those with the new ones.',
    ...appended.map(
      (path) => `Warning: ${draft.shown(path)} has lost the CA that you had appended.`,
    ),
    KEEP_A_COPY,
    ...backupNotes(description),
    ...installSteps(draft, description.members),
    ...userSteps(draft, description),
    ...doctorSteps(draft),
  ];
}

async function checkArrival(
  draft: Draft,
  description: Description,
  step: 1 | 2 | 3,
): Promise<void> {
  const { cluster, nowMs } = draft.ports;
  const rootOf = (number: number): Credentials =>
    issueUser(authorityOf(draft, number), { name: 'root', nowMs, days: 1 });
  const fresh = rootOf(description.ca + 1);
  const isAdopted = hasFormerCa(description);
  // No handshake shows these steps: the old CA's key is missing, and the members may ask clients for no certificate.
  if (isAdopted && step !== 2 && description.adoption?.appliedStep !== step) {
    throw failure(
      `step ${step} of 3 has not reached every member`,
      new Hint(`run \`${draft.command('apply')}\`, and then this command again.`),
    );
  }
  const checksOld =
    step === 3 && !isAdopted && !hasExpired(draft, certificateOfCa(draft, description.ca));
  const old = checksOld ? rootOf(description.ca) : undefined;
  // Trusting only the signer of this step shows which certificate the member presents.
  const ca =
    isAdopted && step === 1
      ? trustedOf(draft, description, 'servers')
      : certificateOfCa(draft, signerOf(description));
  const found = await Promise.all(
    description.members.map(async (member) => {
      const probe = (credentials: Credentials): Promise<Probe> =>
        cluster.probe({ endpoints: [urlsOf(member).clientUrl], tls: { ...credentials, ca } });
      const [ofFresh, ofOld] = await Promise.all([probe(fresh), old && probe(old)]);
      for (const each of [ofFresh, ofOld]) {
        if (each?.outcome === 'silent' || each?.outcome === 'waits')
          return [`${member.name} does not respond (${each.reason})`];
      }
      const hasArrived = ofFresh.outcome === 'serves' && ofOld?.outcome !== 'serves';
      return hasArrived ? [] : [`${member.name} has older files`];
    }),
  );
  const problems = found.flat();
  if (problems.length === 0) return;
  throw failure(
    `step ${step} of 3 has not reached every member: ${problems.join('; ')}`,
    new Hint(
      `run \`${draft.command('apply')}\`, and then this command again. Replace a member that is lost.`,
    ),
  );
}
