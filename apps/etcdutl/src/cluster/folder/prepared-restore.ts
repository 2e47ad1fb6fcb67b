/** Ends a restore that is prepared: `restore --cancel`, `restore --finish`, and the state from which another restore begins. */
import { failure, Hint } from '../../utility.js';
import type { MemberAddress } from '../model/addresses.js';
import { foundingOf, type Description } from '../model/description.js';
import { endRestore, loadChecked, requireNoRestore, survey, type Survey } from './check.js';
import type { Draft } from './draft.js';
import { asRoot } from './keys.js';
import { doctorSteps, installSteps, type Report } from './next-steps.js';
import type { Probe } from './ports.js';
import { render } from './render.js';

export async function namesWith(
  draft: Draft,
  members: readonly MemberAddress[],
  ...outcomes: Probe['outcome'][]
): Promise<readonly string[]> {
  const probes = await Promise.all(
    members.map((each) => draft.ports.cluster.probe(asRoot(draft, [each]))),
  );
  return members
    .filter((_, index) => outcomes.some((each) => each === probes[index]?.outcome))
    .map(({ name }) => name);
}

export const withoutRestore = (description: Description): Description => ({
  ...description,
  ...foundingOf(description.beforeRestore ?? description),
  beforeRestore: undefined,
});

/**
 * The restored cluster may have served for months, and be lost again, without any command having seen it. Only its backup shows that.
 * `isUnknown` means that neither a member nor the backup has told whether the restore happened.
 */
export async function surveyRestore(
  draft: Draft,
  skipsCheck: boolean = false,
): Promise<Survey & { isUnknown: boolean }> {
  const { description, views } = await survey(draft);
  if (description.beforeRestore === undefined || views.length > 0)
    return { description, views, isUnknown: false };
  const hasRun = skipsCheck ? undefined : await draft.ports.hasBackedUp(description);
  return {
    description: hasRun === true ? endRestore(draft, description) : description,
    views,
    isUnknown: hasRun === undefined,
  };
}

export async function cancelRestore(draft: Draft): Promise<Report> {
  const { description, isUnknown } = await surveyRestore(draft);
  if (description.beforeRestore === undefined) {
    const reason =
      description.restore === undefined
        ? 'none is prepared'
        : 'the restored cluster has already run';
    throw failure(`there is no restore to cancel: ${reason}`);
  }
  const former = withoutRestore(description);
  render(draft, former);
  draft.write();
  return [
    'The restore is cancelled, and the folder describes the old cluster again. Delete any copies that you made for the restore.',
    ...(former.backup === undefined ? [] : [`The backup's target is ${former.backup.target}.`]),
    ...(isUnknown
      ? [
          'Warning: no member responds, and the backup cannot be read from here. If the restored cluster has served, the next step gives up its writes.',
        ]
      : []),
    `If this is an outdated copy of the folder, \`${draft.command('apply', '--dry-run')}\` shows what it would take back.`,
    ...installSteps(draft, former.members),
    ...doctorSteps(draft),
  ];
}

export async function finishRestore(draft: Draft): Promise<Report> {
  const found = await loadChecked(draft);
  requireNoRestore(draft, found);
  if (found.description.restore === undefined)
    throw failure('no restore is prepared', new Hint('leave out --finish to prepare one.'));
  return [
    "The restore is finished, and the members' folders no longer have the backup's key or the snapshot. Update your safe copies of the folder.",
  ];
}
