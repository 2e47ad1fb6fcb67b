/** Puts and reads through TLS, and with access control: what each call costs beside the call. */
import type { LoadGenerator } from '../generators.js';
import type { Workload } from '../rounds.js';
import type { Access } from '../side.js';
import { shapeName } from '../shape.js';

const SHAPE = { connections: 100, streams: 1 };
const SECTION = 'TLS and users';
const GUESS_PER_SECOND = 5000;

/** Both sides run with this access. h2load only: etcd's tool would have to be told of certificate and password. */
export function accessWorkloads(
  access: Exclude<Access, 'plain'>,
  generator: LoadGenerator,
): Workload[] {
  const name = (verb: string): string => `${verb} ${shapeName(SHAPE)} with ${access}`;
  const common = {
    section: SECTION,
    unit: 'requests/s',
    guessPerSecond: GUESS_PER_SECOND,
  };
  return [
    {
      ...common,
      name: name('put'),
      run: (side, requests) => generator.put(side, SHAPE, requests),
    },
    {
      ...common,
      name: name('get'),
      run: (side, requests) => generator.get(side, SHAPE, requests, false),
    },
  ];
}
