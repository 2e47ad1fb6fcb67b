/** Defects that are planted in the real state machines from outside, to show that the check finds them. Each returns its undoing. */
import { loneFounder } from '../../dist/autopilot/founding-and-repair/lone-founder.js';
import { MemberMachine } from '../../dist/autopilot/founding-and-repair/member-machine/machine.js';
import {
  LATE_HINT,
  STRICT_HINT,
} from '../../dist/autopilot/founding-and-repair/member-machine/texts.js';
import type { MemberStep } from '../../dist/autopilot/founding-and-repair/member-machine/types.js';
import { placeRules } from '../../dist/autopilot/founding-and-repair/rules.js';

function replaced<T extends object, K extends keyof T>(
  owner: T,
  name: K,
  make: (real: T[K]) => T[K],
) {
  const real = owner[name];
  owner[name] = make(real);
  return (): void => {
    owner[name] = real;
  };
}

/** Replaces some of the machine's steps by a founding. */
const foundsWhen = (isDue: (step: MemberStep) => boolean) => (): (() => void) =>
  replaced(
    MemberMachine.prototype,
    'step',
    (real) =>
      function (this: MemberMachine, state, event) {
        const step = real.call(this, state, event);
        return isDue(step) ? { ...step, next: { type: 'found' } } : step;
      },
  );

const waitsWith =
  (hint: string) =>
  ({ actions }: MemberStep): boolean =>
    actions.some((action) => action.type === 'wait' && action.progress.hint === hint);

export const DEFECTS: Readonly<Record<string, () => () => void>> = {
  /** A founder takes the silence of the others for a first start, as etcd does. */
  'silence-founds': foundsWhen(waitsWith(STRICT_HINT)),
  /** A founder that starts late believes the first peer that lists its place as unused. */
  'one-peer-suffices': foundsWhen(waitsWith(LATE_HINT)),
  /** A founder that is removed while it waits for its repair founds its cluster again. */
  'removed-founder-founds': foundsWhen(
    ({ state, next }) =>
      state.hasAsked && next.type === 'refuse' && next.refusal.message.includes('was removed'),
  ),
  /** A lone founder runs without its guard. */
  'no-guard': () => replaced(loneFounder, 'needsGuard', () => () => false),
  /** The guard does not notice that the cluster has grown. */
  'guard-ignores-growth': () =>
    replaced(
      loneFounder,
      'step',
      (real) => (state, sender, view) => real(state, sender, { ...view, memberCount: () => 1 }),
    ),
  /** Any process at a member's peer URL may take its place. */
  'any-process-takes-a-place': () => replaced(placeRules, 'findMismatch', () => () => undefined),
  /** A removed member joins again at its next restart. */
  'any-instance-returns': () =>
    replaced(
      MemberMachine.prototype,
      'begin',
      (real) =>
        function (this: MemberMachine, start) {
          return real.call(this, { ...start, instance: 'fresh' });
        },
    ),
  /** The founders do not tell each other which state they have built. */
  'unnamed-state': () =>
    replaced(
      MemberMachine.prototype,
      'step',
      (real) =>
        function (this: MemberMachine, state, event) {
          return real.call(
            this,
            state,
            event.type === 'prepared' ? { ...event, state: 'A' } : event,
          );
        },
    ),
  /** A strict founding trusts a single survey. */
  'single-survey': () =>
    replaced(
      MemberMachine.prototype,
      'step',
      (real) =>
        function (this: MemberMachine, state, event) {
          const step = real.call(this, state, event);
          const isFirst = step.state.phase.type === 'surveying' && step.state.phase.nonces;
          return isFirst ? real.call(this, step.state, event) : step;
        },
    ),
};
