/** Builds the machines of the retry and outcome simulations, in which the membership is fixed and no disk is damaged. */
import type { MemberConfig } from '@kv/member';
import type { RequestResult } from '@kv/mvcc';
import type { Chance } from './chance.js';
import { findingIn } from './findings.js';
import { Machine } from './machine.js';
import type { Network } from './network.js';
import type { Timeline } from './timeline.js';
import { Violation } from './violation.js';

export interface PlainMachineParts {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly chance: Chance;
  readonly note: (text: string) => void;
  /** Receives the changes that a member has applied. It may throw a `Violation`. */
  readonly applied: (member: string, changes: readonly RequestResult[]) => void;
}

/** Returns a machine whose member fails the simulation if it exits or reports damage. */
export function plainMachine(
  index: number,
  config: Partial<MemberConfig>,
  { timeline, network, chance, note, applied }: PlainMachineParts,
): Machine {
  return new Machine({
    index,
    config,
    timeline,
    chance: chance.fork(),
    clockRate: 1,
    isOlder: false,
    commitBatchesMax: chance.pick([1, 8]),
    sabotage: undefined,
    openStore: undefined,
    listener: {
      note,
      logged: (_, __, message, fields) => {
        const finding = findingIn(message, fields);
        if (finding === undefined) return;
        timeline.fail(new Violation('correctness', 'member-ended', finding.text));
      },
      gone: () => {
        network.processGone(index);
      },
      ended: ({ name }, cause) => {
        timeline.fail(
          new Violation('crash', 'member-ended', `${name}: ${cause.message}`, { cause }),
        );
      },
    },
    transport: (process) => network.transport(process),
    bootstrap: (process) => network.bootstrap(process),
    toJoin: () => [],
    witness: ({ machine, actor }) => ({
      applied: (entries, changes) => {
        if (actor.hasEnded) return;
        machine.applied = entries.at(-1)?.index ?? machine.applied;
        try {
          applied(actor.name, changes);
        } catch (error) {
          // A witness must not throw.
          if (!(error instanceof Violation)) throw error;
          timeline.fail(error);
        }
      },
    }),
  });
}
