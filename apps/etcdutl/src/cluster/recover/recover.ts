/** `kvutl cluster recover`: finds the newest copy of a cluster's data, and brings the cluster back on the machines that exist. */
import { isDeepStrictEqual } from 'node:util';
import { failure, Hint } from '../../utility.js';
import { endRestore, survey } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { commandOf, sizeNotes, type Report } from '../folder/next-steps.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import { manifestOf } from '../folder/render.js';
import type { Print } from '../machine/machine.js';
import {
  checkBackupTarget,
  checkMembers,
  formatMember,
  parseMove,
  urlsOf,
} from '../model/addresses.js';
import { comparePositions } from '../model/copies.js';
import { memberNamed, reborn, type Description } from '../model/description.js';
import { applicationEndpointsOf } from '../model/small-member.js';
import {
  isLost,
  planDisaster,
  servesAnywhere,
  votersIn,
  type RecoveryPlan,
  type Site,
} from '../plan/recovery.js';
import { strangersIn, unexaminedOf } from '../plan/unexamined.js';
import { Hosts } from '../remote/observe.js';
import {
  commandWithout,
  confirm,
  quorumIsAlive,
  requireWayToConsent,
  type Asking,
} from './consent.js';
import { gather, type Findings, type Reach, type Wanted } from './gather.js';
import { growthSince, watchBackup, type Timing } from './growth.js';
import { fetchCopy, refound, rehearse, type Founding, type RefoundOptions } from './refound.js';
import { rehearseMoves, resume, type Acting } from './resume.js';
import {
  describeFindings,
  describeRefounding,
  forkWarnings,
  namesOf,
  type Refounding,
} from './wording.js';

export interface RecoverOptions extends Reach, Asking {
  /** The members that have new addresses, as `NAME=HOST`. */
  readonly moves: readonly string[];
  readonly without: readonly string[];
  /** A candidate, or with `isFile` a snapshot. */
  readonly from?: string | undefined;
  readonly isFile?: boolean;
  /** A new target for the backup. */
  readonly backup?: string | undefined;
  readonly seenRevision?: number | undefined;
  readonly isDryRun: boolean;
  readonly waitMs: number;
  readonly print: Print;
  readonly timing: Timing;
  /** Called once, when all checks have passed and the operator has agreed. */
  readonly beforeChange: () => Promise<void>;
}

/** A repeated command need not name again the addresses and the target that a prepared recovery has. */
async function wantedOf(present: Description, options: RecoverOptions): Promise<Wanted> {
  const old = withoutRestore(present);
  const moves = options.moves.map((each) => parseMove(each, old.members));
  checkMembers(moves);
  for (const { name } of moves) memberNamed(old, name);
  const members = old.members.map((member) => {
    const isNamed = ({ name }: { name: string }): boolean => name === member.name;
    const address = moves.find(isNamed) ?? present.members.find(isNamed) ?? member;
    if (address.host === member.host && address.port === member.port) return member;
    const { adoptsData, isEvicted, formerTls } = member;
    return { ...reborn(member, address, member.dataId), adoptsData, isEvicted, formerTls };
  });
  checkMembers(members.filter(({ name }) => !options.without.includes(name)));
  if (options.backup !== undefined) await checkBackupTarget(options.backup, members);
  return { members, without: options.without, target: options.backup ?? present.backup?.target };
}

function planOf(
  findings: Findings,
  present: Description,
  { from, isFile, backup }: RecoverOptions,
): RecoveryPlan {
  const named = findings.ranking.all.find(({ candidate }) => candidate.id === from)?.candidate;
  const source = named ?? (isFile === true ? 'file' : undefined);
  if (from !== undefined && source === undefined) {
    const text = `--from ${from} is neither a copy in the list above nor a snapshot file`;
    return { kind: 'refused', text, remedy: 'give a name from the column COPY.' };
  }
  // A command that is repeated after it has succeeded names the target that the cluster has by now.
  const hasNewTarget = backup !== undefined && backup !== present.backup?.target;
  return planDisaster(findings, { source, hasNewTarget });
}

/** The prepared cluster may have run, and been lost again, without any command having seen it. Its data show that. */
async function examine(
  draft: Draft,
  options: RecoverOptions,
): Promise<{ present: Description; wanted: Wanted; findings: Findings }> {
  const look = async (present: Description): ReturnType<typeof examine> => {
    const wanted = await wantedOf(present, options);
    return { present, wanted, findings: await gather(draft, present, wanted, options) };
  };
  const found = await look((await survey(draft)).description);
  const { present, findings } = found;
  const hasRun =
    findings.ranking.all.some(({ candidate }) => candidate.copy.etcdId === present.etcdId) ||
    findings.sites.some(
      ({ installed }) =>
        installed?.hasData === true &&
        present.members.some(({ dataId }) => dataId === installed.dataId),
    );
  if (present.beforeRestore === undefined || !hasRun) return found;
  return look(
    options.isDryRun ? { ...present, beforeRestore: undefined } : endRestore(draft, present),
  );
}

function actingOn({ sites }: Findings, { hostOf, print, waitMs }: RecoverOptions): Acting {
  const hosts = new Hosts((name) => {
    const site = sites.find(({ member, role }) => member.name === name && role !== 'former');
    if (site === undefined) throw failure(`the cluster has no member ${name}`);
    return hostOf(site.member);
  });
  return { hosts, print, waitMs };
}

function endpointSteps(before: Description, after: Description): Report {
  const endpoints = applicationEndpointsOf(after);
  if (endpoints === applicationEndpointsOf(before)) return [];
  return [`Give your applications these endpoints, and none of the others: ${endpoints}`];
}

function replacementSteps(draft: Draft, left: readonly Site[]): Report {
  return left.flatMap((site) => {
    const { member, role } = site;
    const address =
      role === 'new' ? formatMember(member) : isLost(site) ? `${member.name}=HOST` : member.name;
    return [
      `${member.name} does not serve. ${isLost(site) ? 'If its machine is gone for good' : 'To bring it back'}, run:`,
      commandOf(draft, 'replace', address),
      commandOf(draft, 'apply', '--set-aside-data'),
    ];
  });
}

function growthSteps(draft: Draft, description: Description, left: readonly Site[]): Report {
  if (left.length === 0) return [];
  return [
    ...sizeNotes(description),
    'Add the missing members one at a time, on new machines or on old ones that have returned. For a machine without the programs, give `apply` --archive FILE:',
    ...left.flatMap(({ member }) => [
      commandOf(draft, 'add', `${member.name}=HOST`),
      commandOf(draft, 'apply', '--set-aside-data'),
    ]),
    `If a lost machine may be in other hands, also run \`${draft.command('revoke', 'NAME')}\`.`,
  ];
}

/** The new history begins in the background, and needs room for a copy of the store. A recovery must not wait for that, or depend on it. */
function backupSteps(draft: Draft, { backup }: Description): Report {
  if (backup === undefined) return [];
  return [
    'New writes are backed up once a full backup has succeeded. This shows whether it fails:',
    commandOf(draft, 'status'),
  ];
}

const hasPrograms = ({ machine }: Site): boolean =>
  machine.state === 'seen' && machine.report.programs !== '';

const isRunning = ({ installed }: Site): boolean => installed?.isRunning === true;

/** Stops the old members, also on the machines that they leave. Resolves with whether any was running. */
async function stopAll({ sites }: Findings, { hostOf, print }: RecoverOptions): Promise<boolean> {
  const installed = sites.filter((site) => site.installed !== undefined);
  // One that is not running may be between two attempts of its service.
  for (const site of installed.filter(hasPrograms)) {
    await hostOf(site.member).act({ type: 'stop' }, ({ text }) => {
      if (isRunning(site)) print(text);
    });
  }
  return installed.some(isRunning);
}

/** A repeated command may name a member that the first one has left out, and an outdated folder may lack a voter. */
function requireKnownNames(
  draft: Draft,
  present: Description,
  findings: Findings,
  { without }: RecoverOptions,
): void {
  const strangers = strangersIn(findings).map(({ name }) => name);
  for (const name of without) {
    const wasMember =
      draft.ports.files.list().includes(name) && manifestOf(draft, name) !== undefined;
    if (!wasMember && !strangers.includes(name)) memberNamed(withoutRestore(present), name);
  }
}

const DRY_RUN = 'This was a dry run, so nothing was changed.';

const sourceOf = ({ sources }: Refounding) => (sources === 'file' ? undefined : sources[0]);

const foundersOf = ({ founders }: Refounding): string[] =>
  founders.map(({ member }) => urlsOf(member).peerUrl);

/** Whether the plan is still what the operator has agreed to. A quorum that is known to be alive goes on adding to the backup. */
function isAgreed(plan: RecoveryPlan, agreed: Refounding, isAlive: boolean): plan is Refounding {
  if (plan.kind !== 'refound' || !isDeepStrictEqual(foundersOf(plan), foundersOf(agreed)))
    return false;
  const [now = 0, before = 0] = [plan, agreed].map((each) => sourceOf(each)?.copy.last.revision);
  return now === before || (isAlive && now > before);
}

function hasSameSource(a: Refounding, b: Refounding): boolean {
  const [one, other] = [sourceOf(a)?.copy, sourceOf(b)?.copy];
  if (one === undefined || other === undefined) return one === other;
  return one.etcdId === other.etcdId && comparePositions(one.last, other.last) === 0;
}

/** Everything before `beforeChange` only looks, so a refusal leaves the members running and the folder as it was. */
async function beginAgain(
  draft: Draft,
  founding: Founding,
  wanted: Wanted,
  options: RecoverOptions,
): Promise<Report> {
  const { present, findings, plan } = founding;
  const { print, isDryRun, operator, from, seenRevision } = options;
  const unexamined = unexaminedOf(findings, options.without);
  const unnamed = unexamined.filter(({ isNamed }) => !isNamed);
  const mayBeAlive = unexamined.length > 0 || votersIn(findings.ranking) === undefined;
  const grown = mayBeAlive ? await watchBackup(findings, options.timing, print) : undefined;
  if (grown && (unnamed.length > 0 || unexamined.length === 0))
    throw quorumIsAlive(draft, options, unnamed);
  for (const line of describeRefounding(findings, plan, from, grown)) print(line);
  if (!isDryRun) requireWayToConsent(draft, options, unnamed);
  const optionsFor = (found: Findings): RefoundOptions => ({
    ...actingOn(found, options),
    from,
    seenRevision,
    target: wanted.target,
  });
  const fetched = await fetchCopy(draft, founding, optionsFor(findings));
  const { lines, advice } = await rehearse(draft, founding, fetched, optionsFor(findings));
  for (const line of [...lines, ...(isDryRun || !operator.hasAgreed ? advice : [])]) print(line);
  if (isDryRun) {
    const naming = [
      `If you know that ${unnamed.map(({ name }) => name).join(', ')} will not come back, recover with:`,
      `  ${commandWithout(draft, options, unnamed)}`,
    ];
    return [`All checks have passed. ${DRY_RUN}`, ...(unnamed.length > 0 ? naming : [])];
  }
  confirm(operator, unnamed);
  if (mayBeAlive && grown === undefined && (await growthSince(findings))) {
    throw failure(
      'the backup has grown since the plan was made, so a quorum is alive. Nothing was changed',
      new Hint('check whether the cluster serves again. If it does not, repeat the command.'),
    );
  }
  await options.beforeChange();
  // While the operator was reading, the members may have regained their quorum and accepted writes.
  const wasRunning = await stopAll(findings, options);
  const final = wasRunning || grown ? await gather(draft, present, wanted, options) : findings;
  const confirmed = planOf(final, present, options);
  if (!isAgreed(confirmed, plan, grown !== undefined)) {
    throw failure(
      'the cluster has changed since the plan was made. The members that this command can reach are stopped, and no data were touched',
      new Hint('repeat the command.'),
    );
  }
  const last = { present, findings: final, plan: confirmed };
  const newest = hasSameSource(plan, confirmed)
    ? fetched
    : await fetchCopy(draft, last, optionsFor(final));
  if (newest !== fetched)
    print(`The new cluster has the writes up to revision ${newest.tried.revision}.`);
  const after = await refound(draft, last, newest, optionsFor(final));
  return [
    'The cluster is recovered, and is serving. Update your safe copies of the folder.',
    ...endpointSteps(withoutRestore(present), after),
    ...growthSteps(draft, after, confirmed.left),
    ...backupSteps(draft, after),
  ];
}

export async function recover(draft: Draft, options: RecoverOptions): Promise<Report> {
  const { print } = options;
  const { present, wanted, findings } = await examine(draft, options);
  requireKnownNames(draft, present, findings, options);
  const plan = planOf(findings, present, options);
  for (const line of describeFindings(findings)) print(line);
  if (plan.kind === 'refused')
    throw failure(`${plan.text}, so nothing was changed`, new Hint(plan.remedy));
  if (plan.kind === 'refound')
    return beginAgain(draft, { present, findings, plan }, wanted, options);

  const starts = [...plan.starts, ...plan.repairs];
  print(
    servesAnywhere(findings.observation, findings.sites)
      ? 'The cluster has its quorum.'
      : 'A majority of the members has its data, so no write is lost.',
  );
  if (starts.length > 0) print(`These start: ${namesOf(starts)}.`);
  for (const line of forkWarnings(findings, findings.ranking.current[0])) print(line);
  const acting = actingOn(findings, options);
  await rehearseMoves(draft, present, findings, plan, acting);
  if (options.isDryRun) return [DRY_RUN];
  await options.beforeChange();
  const after = await resume(draft, present, findings, plan, acting);
  return [
    'The cluster is serving.',
    ...endpointSteps(present, after),
    ...replacementSteps(draft, plan.left),
  ];
}
