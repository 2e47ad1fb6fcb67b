/** Lists the steps of a plan, each with its difference and a tick box that decides whether it is written. */
import {
  omissionOf,
  touchesLiveLease,
  type Bytes,
  type Choices,
  type PlannedStep,
} from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { hasGoneLease, stepsOf, type Plan } from '../../member/undo.js';
import { Diff, Key, keyText } from '../../ui/code.js';
import { Button, Checkbox } from '../../ui/controls.js';
import { Icon } from '../../ui/icons.js';
import { Badge } from '../../ui/notices.js';

const PAGE_STEPS = 20;
const TONES = { create: 'ok', change: 'info', delete: 'critical' } as const;

const verbOf = ({ before, after }: PlannedStep): keyof typeof TONES =>
  before === undefined ? 'create' : after === undefined ? 'delete' : 'change';

/** Returns a sentence such as "Create 2 keys and delete 1 key." */
export function summaryOf(steps: readonly PlannedStep[]): string {
  const parts = Object.keys(TONES).flatMap((verb) => {
    const count = steps.filter((step) => verbOf(step) === verb).length;
    return count === 0 ? [] : `${verb} ${counted(count, 'key')}`;
  });
  const text = new Intl.ListFormat('en-GB').format(parts) || 'write nothing';
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

interface PlanProps {
  readonly plan: Plan;
  readonly choices: Choices & { readonly leftOut: ReadonlySet<Bytes> };
  readonly onLeftOut: (keys: ReadonlySet<Bytes>) => void;
}

export function PlanSteps(props: PlanProps): JSX.Element {
  const [wanted, setWanted] = useState(PAGE_STEPS);
  const { plan, choices } = props;
  const { steps } = plan;
  const chosen = useMemo(
    () => stepsOf(plan, choices).length,
    [plan, choices.policy, choices.writesLiveLeases, choices.leftOut],
  );
  return (
    <div class="plan">
      {steps.length > 1 && (
        <Checkbox
          isChecked={chosen === steps.length}
          isMixed={chosen > 0 && chosen < steps.length}
          onChange={() => {
            // The box cannot tick a key that a question decides about, so it may never be ticked itself.
            props.onLeftOut(new Set(choices.leftOut.size > 0 ? [] : steps.map(({ key }) => key)));
          }}
        >
          Select all
          <span class="muted">
            {countText(chosen)} of {countText(steps.length)} selected
          </span>
        </Checkbox>
      )}
      <ol class="versions">
        {steps.slice(0, wanted).map((step) => (
          <PlanStep key={step.key} {...props} step={step} />
        ))}
      </ol>
      {steps.length > wanted && (
        <div class="more">
          <Button
            onClick={() => {
              setWanted(2 * wanted);
            }}
          >
            Show more of the other {counted(steps.length - wanted, 'key')}
          </Button>
        </div>
      )}
    </div>
  );
}

function PlanStep({
  plan,
  choices,
  onLeftOut,
  step,
}: PlanProps & { readonly step: PlannedStep }): JSX.Element {
  const [isOpen, setOpen] = useState(plan.steps.length <= 2);
  const verb = verbOf(step);
  // The questions above the plan decide about such a step, because they explain the risk.
  const isOmitted =
    omissionOf(step, plan.goneLeases, { ...choices, leftOut: new Set() }) !== undefined;
  return (
    <li>
      <div class="version-heading">
        <label class="checkbox">
          <input
            type="checkbox"
            aria-label={`Include ${keyText(step.key)}`}
            checked={!isOmitted && !choices.leftOut.has(step.key)}
            disabled={isOmitted}
            onChange={() => {
              const keys = new Set(choices.leftOut);
              if (!keys.delete(step.key)) keys.add(step.key);
              onLeftOut(keys);
            }}
          />
        </label>
        <button
          type="button"
          class="disclosure"
          aria-expanded={isOpen}
          onClick={() => {
            setOpen(!isOpen);
          }}
        >
          <Icon name="chevron" />
          <Badge tone={TONES[verb]}>{verb}</Badge>
          <Key bytes={step.key} />
          {step.losesLaterChange === true && <Badge tone="warning">changed again later</Badge>}
          {touchesLiveLease(step, plan.goneLeases) && <Badge tone="warning">living lease</Badge>}
          {hasGoneLease(plan, step) && <Badge tone="warning">lease is gone</Badge>}
        </button>
      </div>
      {isOpen && <Diff before={step.before?.value} after={step.after?.value} storedAt={step.key} />}
    </li>
  );
}
