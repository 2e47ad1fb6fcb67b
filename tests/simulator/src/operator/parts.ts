/** The parts of a simulation that the careless operator works with. */
import type { Chance } from '../chance.js';
import type { FoundingChecker } from '../checkers/founding-checker.js';
import type { LogChecker } from '../checkers/log-checker.js';
import type { Churn } from '../churn.js';
import type { DiskDamage } from '../disk-damage.js';
import type { Fleet } from '../fleet.js';
import type { Machine } from '../machine.js';
import type { Network } from '../network.js';
import type { Timeline } from '../timeline.js';
import type { OperatorAction, OperatorOptions } from './actions.js';

export interface OperatorParts {
  readonly options: OperatorOptions;
  /** The number of members that the cluster is meant to have. */
  readonly machines: number;
  /** Whether the members run with `--strict-founding`. */
  readonly isStrict: boolean;
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly network: Network;
  readonly fleet: Fleet;
  readonly log: LogChecker;
  readonly foundings: FoundingChecker;
  readonly churn: Churn;
  readonly damage: DiskDamage;
  /** Schedules a power failure on a machine, during one of its next disk operations, and restarts it afterwards. */
  readonly cutPowerSoon: (machine: Machine) => void;
  readonly count: (action: OperatorAction) => void;
  readonly note: (text: string) => void;
}
