/** `kvutl cluster recover`: finds the newest copy of a cluster's data, and brings the cluster back on the machines that exist. */
import { isDeepStrictEqual } from 'node:util';
import { failure, Hint } from '../../utility.js';
import { endRestore, survey } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { commandOf, sizeNotes, type Report } from '../folder/next-steps.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import type { Print } from '../machine/machine.js';
import {
  checkBackupTarget,
  checkMembers,
  formatMember,
  parseMove,
  urlsOf,
} from '../model/addresses.js';
import { memberNamed, reborn, type Description } from '../model/description.js';
import { applicationEndpointsOf } from '../model/small-member.js';
import {
  isLost,
  planDisaster,
  servesAnywhere,
  type RecoveryPlan,
  type Site,
} from '../plan/recovery.js';
import { Hosts } from '../remote/observe.js';
import { gather, type Findings, type Reach, type Wanted } from './gather.js';
import { refound } from './refound.js';
import { resume, type Acting } from './resume.js';
import { describeFindings, describeRefounding, forkWarnings, namesOf } from './wording.js';

export interface RecoverOptions extends Reach {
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
  /** Throws unless the operator accepts the plan that was printed. */
  readonly confirm: () => void;
}

/** A repeated command need not name again the addresses and the target that a prepared recovery has. */
async function wantedOf(present: Description, options: RecoverOptions): Promise<Wanted> {
  const old = withoutRestore(present);
  const moves = options.moves.map((each) => parseMove(each, old.members));
  checkMembers(moves);
  for (const name of [...moves.map((each) => each.name), ...options.without])
    memberNamed(old, name);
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

/** What the operator has agreed to. */
const essenceOf = (plan: RecoveryPlan): unknown =>
  plan.kind === 'refound' && {
    last: plan.sources === 'file' ? undefined : plan.sources[0]?.copy.last.revision,
    founders: plan.founders.map(({ member }) => urlsOf(member).peerUrl),
  };

export async function recover(draft: Draft, options: RecoverOptions): Promise<Report> {
  const { print, isDryRun } = options;
  const { present, wanted, findings } = await examine(draft, options);
  const serves = servesAnywhere(findings.observation, findings.sites);
  const plan = planOf(findings, present, options);
  for (const line of describeFindings(findings)) print(line);
  if (plan.kind === 'refused')
    throw failure(`${plan.text}, so nothing was changed`, new Hint(plan.remedy));
  const dryRun = ['This was a dry run, so nothing was changed.'];

  if (plan.kind === 'resume') {
    const { left } = plan;
    const starts = [...plan.starts, ...plan.repairs];
    print(
      serves
        ? 'The cluster has its quorum.'
        : 'A majority of the members has its data, so no write is lost.',
    );
    if (starts.length > 0) print(`These start: ${namesOf(starts)}.`);
    for (const line of forkWarnings(findings, findings.ranking.current[0])) print(line);
    if (isDryRun) return dryRun;
    const acting = actingOn(findings, options);
    const after = await resume(draft, present, findings, plan, acting);
    return [
      'The cluster is serving.',
      ...endpointSteps(present, after),
      ...replacementSteps(draft, left),
    ];
  }

  for (const line of describeRefounding(findings, plan, options.from)) print(line);
  if (isDryRun) return dryRun;
  options.confirm();
  // While the operator was reading, the members may have regained their quorum and accepted writes.
  const final = (await stopAll(findings, options))
    ? await gather(draft, present, wanted, options)
    : findings;
  const confirmed = planOf(final, present, options);
  if (confirmed.kind !== 'refound' || !isDeepStrictEqual(essenceOf(confirmed), essenceOf(plan))) {
    throw failure(
      'the cluster has changed since the plan was made. Its members are stopped, and no data were touched',
      new Hint('repeat the command.'),
    );
  }
  const { from, seenRevision } = options;
  const acting = actingOn(final, options);
  const after = await refound(draft, present, final, confirmed, {
    ...acting,
    from,
    seenRevision,
    target: wanted.target,
  });
  return [
    'The cluster is recovered, and is serving. Update your safe copies of the folder.',
    ...endpointSteps(withoutRestore(present), after),
    ...growthSteps(draft, after, confirmed.left),
    ...backupSteps(draft, after),
  ];
}
