/** `member`: joining, leaving, and a majority that is gone. */
import type { Invocation } from '../runner.js';
import { args, call, FORMATS } from './words.js';

const CAPTURE = /Member +(?<member>[0-9a-f]{14,16}) added/;
/** An identifier that the server chose, where no sentence names it. */
const MEMBER_MASKS: readonly RegExp[] = [/"ID":"?[0-9a-f]+"?/g, /[0-9a-f]{15,16}, unstarted/g];

/** There identifiers have no fixed length, and so nothing else has. */
const withoutProtobuf = FORMATS.filter((format) => format !== 'protobuf');

export const members: readonly Invocation[] = [
  call('member add'),
  call('member add a b http://x:1 HTTP://y:2'),
  call('member add a'),
  call('member add a --peer-urls='),
  ...[
    'http://nohost',
    'http://a:1/x',
    'ftp://a:1',
    '127.0.0.1:80',
    ':80',
    'host',
    'http://[::1',
    'http://a:1,http://b',
  ].map((urls) => call(`member add a --peer-urls=${urls}`)),
  call('member add a --learner --peer-urls=http://{peer1},http://{peer2}', {
    capture: CAPTURE,
  }),
  call('member add b --learner --peer-urls=http://{peer3}'),
  call('member add b --learner --peer-urls=http://{peer1}'),
  call('member list'),
  ...withoutProtobuf.map((format) =>
    call(`member update {member} --peer-urls=http://{peer4} -w ${format}`, {
      masks: MEMBER_MASKS,
    }),
  ),
  call('member update {member} --peer-urls=http://{peer4} -w json --hex'),
  call('member update {member}'),
  call('member update xyz --peer-urls=http://{peer4}'),
  call('member update 1 --peer-urls=http://{peer4}'),
  call('member update'),
  ...FORMATS.slice(0, 3).map((format) => call(`member promote {member} -w ${format}`)),
  call('member promote 1'),
  call('member promote'),
  call('member promote -- -1'),
  call('member remove {member}'),
  call('member remove {member}'),
  call('member remove 10000000000000000'),
  call('member remove'),
  call('member remove 1 2'),
  call('member add "q\u00e9 --learner --peer-urls=http://{peer1}', { capture: CAPTURE }),
  call('member remove {member} -w json'),
  ...(['json --hex', 'json', 'fields', 'table'] as const).flatMap((format, i) => [
    call(`member add a --learner --peer-urls=http://{peer${i + 5}} -w ${format}`, {
      masks: MEMBER_MASKS,
      capture: /"ID":"(?<member>[0-9a-f]+)"/,
    }),
    // By its position among the members: formats other than hex do not say it in hex.
    call('member list', { capture: /(?<member>[0-9a-f]{14,16}), unstarted/ }),
    call(`member remove {member} -w ${format}`, { masks: MEMBER_MASKS }),
  ]),
];

/** A second voter that never starts: nothing can be agreed on any more. */
export const lostMajority: readonly Invocation[] = [
  args(['member', 'add', 'n2', '--peer-urls=http://{peer1}'], { capture: CAPTURE }),
  // Client and server count down the same time: who comes first gives the words, and chance decides who that is.
  call('put stuck x --command-timeout=300ms', {
    // A leader that has not stepped down yet would have words of its own.
    leaderless: true,
    masks: [/(rpc error: code = DeadlineExceeded desc = )?context deadline exceeded/],
  }),
];
