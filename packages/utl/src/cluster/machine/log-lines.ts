/** Picks from a member's log what the user of a command needs to see. */
import { fieldsOf, parseJson, textsIn } from '@kv/base';

/** Explains an exit by the last error among the last lines of the log. */
export function exitReason(lines: readonly string[]): string {
  const entries = lines.map((line) => fieldsOf(parseJson(line)));
  const entry =
    entries.findLast(({ level }) => level === 'fatal' || level === 'panic') ??
    entries.slice(-3).findLast((each) => 'error' in each);
  if (entry !== undefined) return textsIn([entry['msg'], entry['error'], entry['hint']]).join(': ');
  return lines
    .filter((line) => line !== '' && !line.startsWith('{'))
    .slice(-5)
    .join('\n');
}

/** Returns the message of a line that reports a step of a repair. */
export const repairStep = (line: string): string | undefined =>
  /"msg":"(autopilot (?!waits)[^"]*)"/.exec(line)?.[1];
