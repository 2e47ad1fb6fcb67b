/** Shows the plan of an undo, asks what the user has to decide, and writes it. */
import {
  applyPlan,
  contains,
  findChanged,
  planLines,
  touchesLiveLease,
  type Bytes,
  type LeftStep,
  type Span,
} from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { kubernetesPrefix } from '../../member/kubernetes-prefix.js';
import { isDenied, Outdated } from '../../member/problems.js';
import {
  hasGoneLease,
  isAtomicPlan,
  judgeSteps,
  omissionsOf,
  planUndo,
  stepsOf,
  type Plan,
  type Undo,
} from '../../member/undo.js';
import { requireComplete, writeSteps } from '../../member/writes.js';
import { Key, keyText } from '../../ui/code.js';
import { Button, Checkbox, Meter } from '../../ui/controls.js';
import { Dialog } from '../../ui/dialog.js';
import { download } from '../../ui/download.js';
import { useAction, useGrants, useIsShown, useQuery, useSession } from '../../ui/hooks.js';
import { Gaps } from '../../ui/list.js';
import { Loading, Notice, Problem } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { PlanSteps, summaryOf } from './plan-steps.js';

const LEFT_KEYS_SHOWN = 20;

const REASONS: Readonly<Record<LeftStep['reason'], string>> = {
  changed: 'changed after the plan was made',
  leaseGone: 'has lost its lease',
  tooLarge: 'is too large for one request',
};

const whyLeft = ({ reason, mayBeWritten }: LeftStep): string =>
  `${REASONS[reason]}.${mayBeWritten === true ? ' It may have been written before that change.' : ''}`;

export function UndoDialog(props: {
  readonly undo: Undo;
  readonly title: string;
  readonly note?: string | undefined;
  /** Set if the row that the user has chosen stands for several writes of one key. */
  readonly series?: (NonNullable<Undo['since']> & { readonly count: number }) | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const [attempt, setAttempt] = useState(0);
  const [isWriting, setWriting] = useState(false);
  // This outlives a plan, so that planning again does not bring back a key that the user has taken out.
  const [leftOut, setLeftOut] = useState<ReadonlySet<Bytes>>(new Set());
  const { series } = props;
  const [takesSeries, setTakesSeries] = useState(false);
  // The plan must not change while the user reads it.
  const { result, error } = useQuery(
    (signal) =>
      planUndo(session, { ...props.undo, since: takesSeries ? series : undefined }, signal),
    [attempt, takesSeries],
    { isFixed: true },
  );
  const planAgain = (): void => {
    setAttempt(attempt + 1);
  };
  return (
    <Dialog
      title={props.title}
      onClose={() => {
        if (!isWriting) props.onClose();
      }}
    >
      {props.note !== undefined && <Notice tone="info">{props.note}</Notice>}
      {series && (
        <Notice tone={takesSeries ? 'info' : 'warning'}>
          This row stands for {counted(series.count, 'write')} of <Key bytes={series.key} />.{' '}
          {takesSeries
            ? `The plan returns it to its state before revision ${series.earliest}.`
            : 'The plan takes back only the last.'}
          <fieldset disabled={isWriting}>
            <Checkbox isChecked={takesSeries} onChange={setTakesSeries}>
              Take back all {counted(series.count, 'write')}
            </Checkbox>
          </fieldset>
        </Notice>
      )}
      <Problem error={error} />
      {result === undefined && error === undefined && <Loading>Making the plan…</Loading>}
      <Gaps gaps={result?.value.gaps ?? []} />
      {result?.value.steps.length === 0 && (
        <p>Nothing to change: the keys are in that state already.</p>
      )}
      {result && result.value.steps.length > 0 && (
        <Review
          plan={result.value}
          span={props.undo.span}
          rest={
            series && !takesSeries
              ? `Only the last of ${counted(series.count, 'write')} is taken back.`
              : undefined
          }
          leftOut={leftOut}
          onLeftOut={setLeftOut}
          onWriting={setWriting}
          onPlanAgain={planAgain}
          onClose={props.onClose}
        />
      )}
    </Dialog>
  );
}

function Review(props: {
  readonly plan: Plan;
  /** The keys that the user was looking at. */
  readonly span: Span;
  /** A sentence about what stays although the user may expect the plan to cover it. */
  readonly rest: string | undefined;
  readonly leftOut: ReadonlySet<Bytes>;
  readonly onLeftOut: (keys: ReadonlySet<Bytes>) => void;
  readonly onWriting: (isWriting: boolean) => void;
  readonly onPlanAgain: () => void;
  readonly onClose: () => void;
}): JSX.Element {
  const { plan, leftOut, onClose } = props;
  const session = useSession();
  const [detaches, setDetaches] = useState(false);
  const [writesLiveLeases, setWritesLiveLeases] = useState(false);
  const [overwrites, setOverwrites] = useState(false);
  const [isSaved, setSaved] = useState(false);
  const [written, setWritten] = useState(0);
  const [left, setLeft] = useState<readonly LeftStep[]>([]);
  const { isBusy, error, run } = useAction('The undo');
  const isShown = useIsShown();
  const policy = detaches ? 'detach' : 'skip';
  const { steps, summary, omitted, outside, leased, orphans, later } = useMemo(() => {
    const made = stepsOf(plan, { policy, writesLiveLeases, leftOut });
    return {
      steps: made,
      summary: summaryOf(made),
      omitted: omissionsOf(plan, { policy, writesLiveLeases, leftOut }),
      outside: made.filter(({ key }) => !contains([props.span], key)),
      leased: plan.steps.filter((step) => touchesLiveLease(step, plan.goneLeases)).length,
      orphans: plan.steps.filter((step) => hasGoneLease(plan, step)).length,
      later: made.filter((step) => step.losesLaterChange === true).length,
    };
  }, [plan, policy, writesLiveLeases, leftOut]);
  // A forbidden key blocks the plan only while it is among the steps, so the member is then asked about each choice.
  const judged = useQuery(
    async (signal) => (plan.forbidden === undefined ? plan : judgeSteps(session, steps, signal)),
    [steps],
    { isFixed: true },
  );
  const verdict = plan.forbidden === undefined ? plan : judged.result?.value;
  const isAtomic = useMemo(() => isAtomicPlan(verdict ?? plan, steps), [verdict, steps]);
  const { writable } = useGrants();
  const leaveOut = (some: readonly { readonly key: Bytes }[]): void => {
    props.onLeftOut(new Set([...leftOut, ...some.map(({ key }) => key)]));
    setSaved(false);
  };
  const fileName = `kvctl-${plan.revision}.plan`;

  const writeInBatches = async (): Promise<void> => {
    const outcome = await applyPlan(session.store, steps, {
      policy,
      kubernetesPrefix: kubernetesPrefix(),
      onBatch: (batch) => {
        setWritten((count) => count + batch.settled.length - batch.left.length);
      },
    });
    setLeft(outcome.left.slice(0, LEFT_KEYS_SHOWN));
    session.refresh();
    // The dialog lists the keys that were left. Once it has gone, the message has to name them.
    const describe = (each: LeftStep): string => `${keyText(each.step.key)} ${whyLeft(each)}`;
    requireComplete(outcome, isShown.current ? undefined : describe);
  };
  const writeAtomically = async (): Promise<void> => {
    if (await writeSteps(session, steps)) return;
    const changed = await findChanged(session.store, steps);
    const name = changed === undefined ? '' : `: ${keyText(changed.key)}`;
    throw new Outdated(`A key changed after the plan was made${name}. Nothing was written.`);
  };
  const write = async (): Promise<void> => {
    props.onWriting(true);
    try {
      if (!isAtomic) await writeInBatches();
      else await writeAtomically();
    } finally {
      props.onWriting(false);
    }
    const rest = steps.length > 1 ? ` and ${countText(steps.length - 1)} more` : '';
    const notes = [
      ...(omitted === undefined ? [] : [`Left out ${omitted}.`]),
      ...(props.rest === undefined ? [] : [props.rest]),
      ...plan.gaps.flatMap((gap) => ('text' in gap ? gap.text : [])),
    ];
    const wrote = `Wrote ${counted(steps.length, 'key')}: ${keyText(steps[0]?.key ?? '')}${rest}.`;
    toast([wrote, ...notes].join(' '), notes.length === 0 ? 'ok' : 'warning');
    onClose();
  };

  /** Why the plan cannot be written yet. */
  const findObstacle = (): string | undefined => {
    if (steps.length === 0) return 'No key is chosen, so there is nothing to write.';
    if (verdict === undefined)
      return judged.error === undefined
        ? 'Checking your permissions…'
        : 'Your permissions could not be checked.';
    if (verdict.forbidden !== undefined)
      return 'To write, leave out the keys that you may not write.';
    if (later > 0 && !overwrites)
      return `To write, agree above to take back the later changes of ${counted(later, 'key')}, or untick ${later === 1 ? 'it' : 'them'}.`;
    return isAtomic || isSaved ? undefined : 'To write, download the plan first.';
  };
  const obstacle = findObstacle();
  const isOutdated = error instanceof Outdated || left.some(({ reason }) => reason !== 'tooLarge');
  /** Whether the same plan may succeed once the store has room or the cluster is repaired. */
  const isResumable = error !== undefined && !isOutdated && !isDenied(error);
  return (
    <>
      <p>
        <strong>{summary}</strong> {isAtomic && 'It is written in one transaction. '}
        Keys that change after revision {String(plan.revision)} are never overwritten.
      </p>
      {outside.length > 0 && (
        <Notice tone="info">
          <div class="actions">
            The plan takes back the whole revision, with {counted(outside.length, 'key')} outside of
            your filter.
            <Button
              isDisabled={isBusy}
              onClick={() => {
                leaveOut(outside);
              }}
            >
              Leave out the keys outside
            </Button>
          </div>
        </Notice>
      )}
      <Problem error={judged.error} />
      {verdict?.forbidden !== undefined && (
        <Notice tone="critical">
          <div class="actions">
            <span>
              Permission denied: you may not write <Key bytes={verdict.forbidden} />.
            </span>
            <Button
              onClick={() => {
                leaveOut(
                  steps.filter(({ key }) => key === verdict.forbidden || !contains(writable, key)),
                );
              }}
            >
              Leave out forbidden keys
            </Button>
          </div>
        </Notice>
      )}
      {leased > 0 && (
        <Notice tone="warning">
          The plan {writesLiveLeases ? 'includes' : 'leaves alone'} {counted(leased, 'key')} with a
          living lease. Such a key may be a lock or a leader's key, and changing it can give that
          two holders.
          <Checkbox
            isChecked={writesLiveLeases}
            onChange={(isChecked) => {
              setWritesLiveLeases(isChecked);
              setSaved(false);
            }}
          >
            Write keys with a living lease too
          </Checkbox>
        </Notice>
      )}
      {orphans > 0 && (
        <Notice tone="warning">
          The plan {detaches ? 'includes' : 'leaves out'} {counted(orphans, 'key')} whose lease is
          gone.
          <Checkbox
            isChecked={detaches}
            onChange={(isChecked) => {
              setDetaches(isChecked);
              setSaved(false);
            }}
          >
            Write such keys without a lease, so that they never expire
          </Checkbox>
        </Notice>
      )}
      {later > 0 && (
        <Notice tone="warning">
          {counted(later, 'key')} changed again after that revision.
          <Checkbox isChecked={overwrites} onChange={setOverwrites}>
            Take those later changes back too
          </Checkbox>
        </Notice>
      )}
      {!isAtomic && (
        <Notice tone="warning">
          <strong>This plan is not atomic.</strong>{' '}
          {(verdict ?? plan).fits
            ? 'Kubernetes needs a revision for each object'
            : 'It is too large for one request'}
          , so clients will see it partly written. Download it first: it holds the old values, and{' '}
          <code>kvctl undo --resume {fileName}</code> finishes it after an interruption.
        </Notice>
      )}
      <Problem error={error} isResult>
        {left.length > 0 && (
          <ul>
            {left.map((each) => (
              <li>
                <Key bytes={each.step.key} /> {whyLeft(each)}
              </li>
            ))}
          </ul>
        )}
      </Problem>
      {isAtomic && isResumable && (
        <Notice tone="warning">
          <strong>Download the plan before you free space or repair the cluster.</strong> A
          compaction discards the old values. The file keeps them, and{' '}
          <code>kvctl undo --resume {fileName}</code> writes them.
        </Notice>
      )}
      {/* The list comes after the warnings, because it may be longer than the window. */}
      {/* A tick that changed while the plan is written would not change what is written. */}
      <fieldset disabled={isBusy} aria-label="Keys of the plan">
        <PlanSteps
          plan={plan}
          choices={{ policy, writesLiveLeases, leftOut }}
          onLeftOut={(keys) => {
            props.onLeftOut(keys);
            setSaved(false);
          }}
        />
      </fieldset>
      <div class="dialog-footer">
        {!isAtomic && (isBusy || written > 0) && (
          <p class="with-meter">
            {countText(written)} of {counted(steps.length, 'key')}
            <Meter share={written / steps.length} />
          </p>
        )}
        <div class="verdict" role="status">
          {omitted !== undefined && (
            <p>
              <strong>Leaves out {omitted}.</strong>
            </p>
          )}
          {props.rest !== undefined && (
            <p>
              <strong>{props.rest}</strong>
            </p>
          )}
          {isOutdated && <p>Choose Plan again for a plan that starts from the present keys.</p>}
          {error === undefined && !isBusy && obstacle !== undefined && <p>{obstacle}</p>}
        </div>
        <div class="actions end">
          <Button isDisabled={isBusy} onClick={onClose}>
            Cancel
          </Button>
          {(!isAtomic || isResumable) && (
            <Button
              icon="download"
              onClick={() => {
                const saved = {
                  ...plan,
                  policy,
                  kubernetesPrefix: kubernetesPrefix(),
                  steps,
                } as const;
                download(fileName, [[...planLines(saved)].join('')]);
                setSaved(true);
              }}
            >
              Download plan
            </Button>
          )}
          {error === undefined ? (
            <Button
              kind="primary"
              isDisabled={obstacle !== undefined || isBusy}
              onClick={() => {
                run(write);
              }}
            >
              Write {counted(steps.length, 'key')}
            </Button>
          ) : (
            <Button kind="primary" onClick={props.onPlanAgain}>
              Plan again
            </Button>
          )}
        </div>
      </div>
    </>
  );
}
