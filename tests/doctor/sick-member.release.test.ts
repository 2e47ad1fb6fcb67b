/** Goal: `doctor` names a member that serves nothing, with the cause, and stops when it has healed. Method: a stalled disk and a one-way cut. */
import { Client } from '@kv/client';
import { Cluster, eventually, KVCTL, need, needs, run } from '@kv/harness';
import { expect, it } from 'vitest';
import type { Finding } from './report.js';

it(
  'reports a stalled disk and a one-way cut while they last',
  needs(need.diskFaults(), need.linux()),
  async () => {
    await using cluster = await Cluster.start({
      members: [{}, {}, { args: ['--step-aside'] }],
      tls: 'server',
      hasDiskFaults: true,
      hasNetworkFaults: true,
    });
    const [leader, plain, stepping] = cluster.three;
    const expectReport = (check: (text: string) => void): Promise<void> =>
      eventually(async () => {
        await leader.client.put('key', '');
        const flags = ['--dial-timeout=1s', '--command-timeout=2s', '--sample-interval=10ms'];
        const { stdout } = await run(KVCTL, [...cluster.ctlArgs, ...flags, 'doctor', '-w', 'json']);
        const { findings } = JSON.parse(stdout) as { findings: readonly Finding[] };
        check(
          findings
            .map(({ id, summary, evidence }) => [id, summary, ...evidence].join(' '))
            .join('\n'),
        );
      });
    await cluster.lead(leader);

    stepping.disk.stall();
    await expectReport((text) => {
      expect(text).toMatch(
        /^member-unhealthy Member c .* its disk has stalled.*sends its clients to/m,
      );
      expect(text).toMatch(/^slow-disk The disk of member c /m);
    });
    // A client must not take the refused connections for a mistake in its TLS settings, for which it would give up at once.
    let refusals = 0;
    await using client = await Client.open({
      endpoints: [stepping.clientUrl],
      tls: { caFile: stepping.credentials.authorityFile ?? '' },
      hooks: {
        onConnection({ state }) {
          if (state === 'failed' && ++refusals === 5) stepping.disk.heal();
        },
      },
    });
    expect(await client.kv.count('key', { timeoutMs: 60_000 })).toBe(1);

    await cluster.lead(leader);
    cluster.network.cut(plain, leader);
    await expectReport((text) => {
      expect(text).toMatch(/member b \S+ is sick: it cannot exchange messages with the leader/i);
      expect(text).not.toMatch(/^(member-unhealthy|slow-disk) .*member c /im);
    });
  },
);
