/** `alarm`, and what an alarm does to other commands. */
import { AlarmType } from '@kv/proto/maintenance';
import type { Invocation } from '../runner.js';
import { call, FORMATS, PRINTING } from './words.js';

/** Go's text of a message has one blank or two between fields, different from build to build. */
const ONE_BLANK: readonly RegExp[] = [/(?<=:[0-9]+) +(?=alarm:)/g];

export const alarms: readonly Invocation[] = [
  call('alarm disarm extra'),
  ...FORMATS.map((format) => call(`alarm disarm -w ${format}`)),
  ...PRINTING.flatMap((format, i) => [
    call(`alarm list -w ${format}`, {
      alarm: i % 2 === 0 ? AlarmType.NOSPACE : AlarmType.CORRUPT,
      masks: ONE_BLANK,
    }),
    call('endpoint health -w json', { masks: [/"took":"[^"]*"/] }),
    call('put full x'),
    call(`alarm disarm -w ${format}`, { masks: ONE_BLANK }),
  ]),
];
