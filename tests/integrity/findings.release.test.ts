/**
 * Goal: a real member with a flipped bit, an altered value or an old copy of its data directory exits for good, the others keep serving,
 * and `kvctl doctor` names the member and removes it. Method: three daemons, one of whose directories is changed while it is down.
 * Promise: checked
 */
import { eventually, type Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { commandOf, examine, expectFound, succeedLine } from '../doctor/report.js';
import { alterValue } from './altered-store.js';
import { expectExit, flipBit, open, rollBack, ROLLED_BACK, VALUE } from './damaged-cluster.js';

const SETTINGS = { timeout: 180_000 };
/** In a store this small, the other engines notice a flipped bit when they open it. Their contract tests cover the scrub. */
const ON_SQLITE = '--storage-engine=sqlite';

async function expectRemovedByDoctor(other: Member, id: string): Promise<void> {
  await eventually(() => other.client.put('after', 'x'));
  expect([await other.client.get('k'), await other.client.alarms()]).toEqual([VALUE, []]);
  const report = await expectFound(`kvctl --endpoints=${other.clientUrl}`, id);
  expect([report.code, report.findings[0]?.summary]).toEqual([
    7,
    expect.stringMatching(/^Member a /),
  ]);
  await eventually(() => succeedLine(commandOf(report, id)));
  await eventually(async () => {
    const metrics = await (await fetch(`${other.clientUrl}/metrics`)).text();
    expect(metrics).not.toMatch(/^kv_integrity_finding\{.*\} 1$/m);
  });
  const { ids, examined } = await examine(`kvctl --endpoints=${other.clientUrl}`);
  expect(ids).not.toContain(id);
  expect(examined).toHaveLength(2);
}

it(
  'a member with a flipped bit in a value that no client reads is found by its scrub',
  SETTINGS,
  async () => {
    const { victim, other } = await open({ args: [ON_SQLITE] });
    await victim.stop();
    flipBit(victim);
    victim.launch('--scrub-interval=1s');
    await expectExit(victim, 'has a damaged store');
    await expectRemovedByDoctor(other, 'store-damaged');
  },
);

it(
  'a member with another value and valid checksums is outvoted while clients write',
  SETTINGS,
  async () => {
    const { victim, other } = await open({ args: [ON_SQLITE] });
    await victim.stop();
    alterValue(victim.dataDir, VALUE, VALUE.toLowerCase(), 'renewed');
    victim.launch();
    const load = { isOn: true };
    const writers = Array.from({ length: 4 }, async (_, n) => {
      // A write can fail while the altered member hands over its leadership.
      while (load.isOn) await other.client.put(`load-${n}`, 'x').catch(() => undefined);
    });
    try {
      await expectExit(victim, 'has other data than the majority of the voters');
    } finally {
      load.isOn = false;
      await Promise.all(writers);
    }
    await expectRemovedByDoctor(other, 'store-differs');
  },
);

it(
  'a member on an old copy of its directory is recognized, even after all others were restarted',
  SETTINGS,
  async () => {
    const { cluster, victim, other, third } = await open();
    await rollBack(cluster, victim, other);
    await Promise.all([other, third].map((member) => member.stop()));
    for (const member of [other, third]) member.launch();
    await other.ready();
    victim.launch();
    await expectExit(victim, ROLLED_BACK);
    expect(await other.client.get('later')).toBe('acknowledged');
    await expectRemovedByDoctor(other, 'disk-rolled-back');
  },
);
