/** The text of a plan. It names kinds and objects, and shows no values, because those include Secrets. */
import type { JsonRecord } from '../changes/json-lines.js';
import { listOf } from './objects.js';
import type { ObjectStep, Plan } from './plan.js';

/** The names of roles may hold any character, including those that a terminal obeys. */
export const printable = (text: string): string =>
  text.replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

function stepText({ action, label }: ObjectStep): string {
  if (action === 'allocate') return `~ ${label}: reserves the addresses of the Services`;
  return `${action === 'create' ? '+' : '~'} ${label}`;
}

const count = (steps: readonly ObjectStep[], action: ObjectStep['action']): number =>
  steps.filter((step) => step.action === action).length;

const summaryOf = (steps: readonly ObjectStep[]): string =>
  `create ${count(steps, 'create')}, change ${count(steps, 'overwrite')}`;

/** A reason is written for one object. */
const forEach = (reason: string): string =>
  reason.startsWith('it ') ? `each ${reason.slice('it '.length)}` : `for each, ${reason}`;

export function planLines({
  steps,
  omissions,
  recreated,
  losses,
  warnings,
}: Plan): readonly string[] {
  const labelsByReason = new Map<string, string[]>();
  for (const { label, reason } of omissions) {
    const labels = labelsByReason.get(reason) ?? [];
    labelsByReason.set(reason, labels);
    labels.push(label);
  }
  const kinds = [...recreated].map(([kind, number]) => `${kind} (${number})`);
  return [
    ...steps.map(stepText),
    ...(steps.length > 0 && kinds.length > 0
      ? [`Left to Kubernetes' controllers: ${kinds.join(', ')}.`]
      : []),
    ...[...labelsByReason].map(
      ([reason, labels]) =>
        `Not restored: ${listOf(labels)}: ${labels.length > 1 ? forEach(reason) : reason}.`,
    ),
    ...[...losses, ...warnings].map((warning) => `Warning: ${warning}`),
    steps.length === 0
      ? 'Nothing to change.'
      : `Plan: ${summaryOf(steps)}, in this order, one object per revision.`,
  ].map(printable);
}

/** Unlike the text, this lists every omitted object. */
export function planRecord({ steps, omissions, recreated, losses, warnings }: Plan): JsonRecord {
  return {
    steps: steps.map(({ action, label }) => ({ action, object: label })),
    not_restored: omissions.map(({ label, reason }) => ({ object: label, reason })),
    left_to_controllers: Object.fromEntries(recreated),
    warnings: [...losses, ...warnings],
  };
}
