/** `lease`, and keys that hang on one. */
import type { Invocation } from '../runner.js';
import { args, call, FORMATS } from './words.js';

export const leases: readonly Invocation[] = [
  call('lease grant 1000', { capture: /lease (?<lease>[0-9a-f]{16})/ }),
  call('put leased v --lease={lease}'),
  call('get leased -w json'),
  call('get leased -w fields'),
  call('get leased -w fields --hex'),
  ...FORMATS.map((format) => call(`lease list -w ${format}`)),
  call('lease list -w fields --hex'),
  ...FORMATS.map((format) =>
    call(`lease timetolive {lease} --keys -w ${format}`, {
      masks: [/(?<![0-9a-f])9[0-9]{2}(?![0-9a-f])/g],
    }),
  ),
  call('lease timetolive {lease} --hex -w fields', {
    masks: [/(?<![0-9a-f])9[0-9]{2}(?![0-9a-f])/g],
  }),
  ...FORMATS.map((format) => call(`lease keep-alive {lease} --once -w ${format}`)),
  call('lease timetolive 7'),
  call('lease timetolive 7 -w json'),
  call('lease keep-alive --once 7'),
  call('lease keep-alive 7'),
  call('lease keep-alive 7 -w json'),
  call('lease revoke {lease}'),
  call('lease revoke {lease}'),
  call('lease revoke xyz'),
  call('lease revoke'),
  call('lease timetolive'),
  call('lease timetolive xyz'),
  call('lease keep-alive'),
  call('lease keep-alive xyz'),
  call('lease grant'),
  call('lease grant x'),
  call('lease grant 9000000001'),
  call('lease grant 0', { masks: [/[0-9a-f]{16}/g] }),
  args(['lease', 'grant', '--', '-5'], { masks: [/[0-9a-f]{16}/g] }),
  ...FORMATS.map((format) =>
    call(`lease grant 50 -w ${format}`, {
      masks: [/lease [0-9a-f]{16}/g, /"ID" ?: ?[0-9]+/g],
    }),
  ),
  call('lease'),
  call('lease bogus'),
  call('lease grant --help'),
];
