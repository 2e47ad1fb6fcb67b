/** Goal: only an operator at a terminal is asked before an outage. Method: made-up streams. */
import { processIo } from '@kv/ctl';
import type { FlagSet } from '@kv/ctl/grammar';
import { expect, it } from 'vitest';
import { announceOutage } from './outage.js';

it.each([
  { isInteractive: false, yes: false, answer: '', outcome: 'goes on' },
  { isInteractive: true, yes: true, answer: '', outcome: 'goes on' },
  { isInteractive: true, yes: false, answer: 'y\n', outcome: 'goes on' },
  { isInteractive: true, yes: false, answer: '\n', outcome: 'ends' },
])(
  'warns, and $outcome (terminal: $isInteractive, --yes: $yes)',
  ({ isInteractive, yes, answer, outcome }) => {
    let printed = '';
    const stderr = (text: string): void => void (printed += text);
    const io = { ...processIo(), isInteractive, stderr, readLine: () => answer };
    const flags = { bool: () => yes } as unknown as FlagSet;
    const announce = (): void => {
      announceOutage({ io, flags, args: [] }, 'it costs the quorum');
    };
    if (outcome === 'ends') expect(announce).toThrow('nothing was changed');
    else announce();
    expect(printed).toBe(
      `Warning: it costs the quorum.\n${isInteractive && !yes ? 'Go on? [y/N] ' : ''}`,
    );
  },
);
