/** Picks from a member's log what the user of a command needs to see. */
import { fieldsOf, parseJson, textsIn } from '@kv/base';
import { hasWireText } from '@kv/proto/errors';

export const REMOVED: string =
  'It was removed from its cluster, or replaced. To bring it back, run "kvutl cluster replace", or "kvutl cluster add" if the cluster\'s folder ' +
  'no longer lists it, and then "kvutl cluster apply" with --set-aside-data';

export const mustNotStart = (name: string): string =>
  `${name} must not start on its old data. ${REMOVED}`;

/** As in etcd, a removed member may exit with the code 0, so only its log tells. */
const isRemoval = (line: string): boolean =>
  hasWireText(line, 'removed', 'removedNotRepaired', 'removedFromCluster');

export interface ExitReason {
  readonly isRemoved: boolean;
  /** Empty if the log has no error. */
  readonly text: string;
}

/** Explains an exit by the last error among the last lines of the log. */
export function exitReason(lines: readonly string[]): ExitReason {
  const entries = lines.map((line) => fieldsOf(parseJson(line)));
  const fatal = entries.findLast(({ level }) => level === 'fatal' || level === 'panic');
  // A repair also removes the member's old ID, and then goes on.
  const last = lines.findLast((line) => isRemoval(line) || repairStep(line) !== undefined);
  if (isRemoval(fatal ? JSON.stringify(fatal) : (last ?? '')))
    return { isRemoved: true, text: REMOVED };
  const entry = fatal ?? entries.slice(-3).findLast((each) => 'error' in each);
  const plain = lines.filter((line) => line !== '' && !line.startsWith('{'));
  const text = entry
    ? textsIn([entry['msg'], entry['error'], entry['hint']]).join(': ')
    : plain.slice(-5).join('\n');
  return { isRemoved: false, text };
}

/** Returns the message of a line that reports a step of a repair. */
export const repairStep = (line: string): string | undefined =>
  /"msg":"(autopilot (?!waits)[^"]*)"/.exec(line)?.[1];
