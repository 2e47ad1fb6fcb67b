/**
 * How a workstation talks to `kvutl cluster agent`, which serves one request on its standard input and output.
 *
 * 1. The agent sends `hello`, and the workstation sends a `Request` as one line of JSON. It has no secret, so sudo may log it.
 * 2. If the request needs the member's folder, the agent sends the public half of a new age key. The workstation sends the folder, encrypted to
 *    that key, as lines of base64, and then an empty line.
 *    The requests that read copies send their source in the same way, because it has the credentials and the keys of the backup.
 * 3. The agent sends progress or data, and ends with a result or a problem.
 *
 * Later releases may add frames and fields. They raise `FORMAT` only for a change that an older program would misread.
 */
import { fieldsOf, parseJson } from '@kv/base';
import type { Action, Consent, LogRequest, Outcome, Progress } from '../model/action.js';
import type { BackupContents, DiskCopy } from '../model/copies.js';
import type { MachineReport } from '../model/machine-report.js';
import type { Problem } from '../model/problem.js';
import type { MemberPlan } from '../plan/member-plan.js';

export const FORMAT = 1;

export interface Named {
  readonly name: string;
  readonly clusterId: string;
}

export type Request =
  | { readonly type: 'observe' }
  | { readonly type: 'plan'; readonly member: Named; readonly consent: Consent }
  | { readonly type: 'act'; readonly member: Named; readonly action: Action }
  | { readonly type: 'logs'; readonly member: Named; readonly log: LogRequest }
  /** The result has the member's keys, so it is encrypted to this one-time key of the workstation. */
  | { readonly type: 'describe'; readonly recipient: string }
  | { readonly type: 'inspect-disk' }
  | { readonly type: 'inspect-backup' }
  /** The snapshot arrives in `data` frames, as the lines of `seal` for this key. */
  | { readonly type: 'export'; readonly recipient: string };

export interface Results {
  readonly 'inspect-disk': DiskCopy | null;
  readonly 'inspect-backup': BackupContents;
  readonly export: null;
  readonly observe: MachineReport;
  readonly plan: MemberPlan;
  readonly act: Outcome;
  readonly logs: null;
  /** The lines of `seal`. */
  readonly describe: readonly string[];
}

export type Frame =
  | { readonly type: 'hello'; readonly format: number }
  | { readonly type: 'recipient'; readonly recipient: string }
  | { readonly type: 'progress'; readonly progress: Progress }
  | { readonly type: 'data'; readonly line: string }
  | { readonly type: 'result'; readonly value: Results[keyof Results] }
  | { readonly type: 'problem'; readonly problem: Problem };

/** A line without this prefix is no frame. It may be a warning of Node, or of a program that the agent has run. */
const PREFIX = 'kvutl-frame ';

/** The first line break ends whatever another program has left on the line. */
export const frameText = (frame: Frame): string => `\n${PREFIX}${JSON.stringify(frame)}\n`;

export function parseFrame(line: string): Frame | undefined {
  const value = line.startsWith(PREFIX) ? parseJson(line.slice(PREFIX.length)) : undefined;
  return typeof fieldsOf(value)['type'] === 'string' ? (value as Frame) : undefined;
}
