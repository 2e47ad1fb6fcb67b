/** The result of a check, and what a program does with the results before it takes the step. */
import type { Logger } from '../logger.js';

export interface CheckResult {
  /** What was checked, such as `versions` or `peer-urls`. One check can have several results. */
  readonly check: string;
  /**
   * `refused` means that the step is certain to do harm, and `warning` that it may. `not-checked` means that a fact is
   * missing, for example because a peer is down. That never prevents the step.
   */
  readonly outcome: 'passed' | 'warning' | 'refused' | 'not-checked';
  /** What was found, or why the check could not be made. It is written like an error message, without a final period. */
  readonly cause: string;
  /** What the operator can do, in the same form. Only a result that has passed has none. */
  readonly remedy?: string;
  /** For the refusal of a takeover: etcd would do the same harm, so it must not be started before the remedy. */
  readonly barsEtcd?: boolean;
}

/** Builds the results of one check. */
export interface Results {
  passed(cause: string): CheckResult;
  warning(cause: string, remedy: string): CheckResult;
  refused(cause: string, remedy: string): CheckResult;
  notChecked(cause: string, remedy: string): CheckResult;
}

export function resultsOf(check: string): Results {
  return {
    passed: (cause) => ({ check, outcome: 'passed', cause }),
    warning: (cause, remedy) => ({ check, outcome: 'warning', cause, remedy }),
    refused: (cause, remedy) => ({ check, outcome: 'refused', cause, remedy }),
    notChecked: (cause, remedy) => ({ check, outcome: 'not-checked', cause, remedy }),
  };
}

/** Checks have refused a step. The message has their causes, and the hint their remedies. */
export class PreflightError extends Error {
  readonly hint: string;
  readonly barsEtcd: boolean;

  constructor(refusals: readonly CheckResult[]) {
    super(refusals.map(({ cause }) => cause).join('; '));
    this.name = 'PreflightError';
    this.hint = [...new Set(refusals.flatMap(({ remedy }) => remedy ?? []))].join('; ');
    this.barsEtcd = refusals.some(({ barsEtcd }) => barsEtcd === true);
  }
}

/**
 * Logs the results, and throws a {@link PreflightError} with all refusals if there is one. `step` is a noun, such as
 * `takeover`.
 */
export function enforce(
  step: string,
  results: readonly CheckResult[],
  logger: Pick<Logger, 'log'>,
): void {
  for (const { check, outcome, cause, remedy } of results) {
    const fields = { check, cause, ...(remedy !== undefined && { hint: remedy }) };
    if (outcome === 'passed') logger.log('info', `a check before the ${step} has passed`, fields);
    if (outcome === 'warning')
      logger.log('warn', `a check before the ${step} has found a risk`, fields);
    if (outcome === 'not-checked')
      logger.log('warn', `a check before the ${step} could not be made`, fields);
  }
  const refusals = results.filter(({ outcome }) => outcome === 'refused');
  if (refusals.length > 0) throw new PreflightError(refusals);
}
