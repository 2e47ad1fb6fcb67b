/** Recognizes the lines in which a member logs that it, or a peer, has found damage. */
import type { LogFields } from '@kv/base';
import { fieldsText } from './process-log.js';

export interface LoggedFinding {
  /** The member that the finding is about. */
  readonly id: bigint;
  readonly kind: string;
  readonly text: string;
}

export function findingIn(message: string, fields: LogFields): LoggedFinding | undefined {
  const { 'member-id': id, finding: kind, evidence } = fields;
  if (typeof id !== 'bigint' || typeof kind !== 'string' || evidence === undefined)
    return undefined;
  return { id, kind, text: `${message} ${fieldsText(fields)}` };
}
