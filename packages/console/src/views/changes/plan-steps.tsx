/** Lists the steps of a plan, each with its difference. */
import { touchesLiveLease, type PlannedStep } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted } from '../../data/format.js';
import { hasGoneLease, type Plan } from '../../member/undo.js';
import { Diff, Key } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { Icon } from '../../ui/icons.js';
import { Badge } from '../../ui/notices.js';

const PAGE_STEPS = 50;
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

export function PlanSteps({ plan }: { readonly plan: Plan }): JSX.Element {
  const [wanted, setWanted] = useState(PAGE_STEPS);
  const { steps } = plan;
  return (
    <div class="plan">
      <ol class="versions">
        {steps.slice(0, wanted).map((step) => (
          <PlanStep key={step.key} plan={plan} step={step} />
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
  step,
}: {
  readonly plan: Plan;
  readonly step: PlannedStep;
}): JSX.Element {
  const [isOpen, setOpen] = useState(plan.steps.length <= 2);
  const verb = verbOf(step);
  return (
    <li>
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
      {isOpen && <Diff before={step.before?.value} after={step.after?.value} />}
    </li>
  );
}
