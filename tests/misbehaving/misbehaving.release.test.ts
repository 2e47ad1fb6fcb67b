/**
 * Goal: no client can stop a member, exhaust its memory, cause an election or harm another client. Method: three real members with a 256 MiB
 * heap. A seed chooses clients that flood, send slowly, never read, or open many streams or connections, on every protocol; beside them
 * run polite clients, each with a watcher and a lease. Access control is off in the first half and on in the second.
 *
 * From `KV_EFFORT=10` on, it runs the long form for that many minutes, and prints each round. A round's number is its seed.
 * Promise: bounded
 */
import { need, needs } from '@kv/harness';
import { effort, runSeed, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { Random } from '../chaos/random.js';
import { Campaign } from './campaign.js';

const RESIDENT_MIB_MAX = 512;
const longSeconds = effort >= 10 ? 60 * effort : 0;

// The short form shares the machine with other tests, so it gives elections more time.
const { roundMs, rounds, ...options } =
  longSeconds > 0
    ? { roundMs: 6000, rounds: longSeconds / 6, keys: 100_000, largeValues: 40, args: [] }
    : {
        roundMs: 2000,
        rounds: scaled(8),
        keys: 5000,
        largeValues: 10,
        args: ['--election-timeout=5000'],
      };

it(
  'misbehaving clients harm neither the members nor other clients',
  { ...needs(need.linux()), timeout: scaled(300_000) + 3000 * longSeconds },
  async () => {
    await using campaign = await Campaign.open(options);
    const problems: string[] = [];
    let number = runSeed;
    for (const hasAuth of [false, true]) {
      if (hasAuth) await campaign.enableAuth();
      await campaign.startPoliteClients();
      for (let n = 0; n < rounds / 2; n++, number++) {
        const round = await campaign.round(new Random(number), roundMs);
        const figures = `${round.residentMiB} MiB, polite p99 ${round.politeP99Ms.toFixed(0)} ms`;
        const report = [`round ${number}: ${figures}`, ...round.clients, ...round.problems].join(
          '\n  ',
        );
        if (longSeconds > 0) process.stdout.write(`${report}\n`);
        if (round.problems.length > 0) problems.push(report);
      }
      problems.push(...(await campaign.stopClients()));
    }
    const peakMiB = campaign.memoryMiB('VmHWM');
    if (longSeconds > 0) process.stdout.write(`peak resident memory: ${peakMiB} MiB\n`);
    expect(problems).toEqual([]);
    expect(peakMiB).toBeLessThan(RESIDENT_MIB_MAX);
  },
);
