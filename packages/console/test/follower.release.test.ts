/** Goal: the console works on a follower, also while its source is down. Method: Chromium, and two real members. */
import { Member, needs } from '@kv/harness';
import { describe, expect, it, onTestFinished } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { closeExpectingNoCrash } from '../../client/test/no-crash.js';
import { useBench } from './bench.js';
import { OURS } from './programs.js';

describe('the console of a follower', needs(needChromium()), () => {
  const source = useBench();

  it("shows the source's keys, history, changes and space, and says where to write", async () => {
    const { client, server } = source;
    await client.kv.put('/app/key', 'first');
    const follower = await Member.start({
      program: OURS,
      clusterArgs: [],
      args: [`--follow=${server.clientUrl}`],
    });
    onTestFinished(() => closeExpectingNoCrash(follower));
    await expect.poll(async () => (await fetch(`${follower.clientUrl}/health`)).ok).toBe(true);
    const tab = await source.visit(`http://${follower.endpoint}/console/#/changes`);
    await tab.sees('Live changes');
    await client.kv.put('/app/key', 'second');
    await tab.sees(/changed \/app\/key second/, '.feed');
    await tab.go('');
    await tab.sees('is a read-only follower of another cluster');

    await tab.go('keys?key=/app/key');
    await tab.sees('second', '.code');
    await tab.press('Edit');
    await tab.fill('textarea', 'third');
    await tab.press('Save');
    await tab.sees(`read-only follower of http://${server.endpoint}`);
    expect(await tab.text()).not.toMatch(/unknown whether|may have been/i);
    await tab.press('Cancel');
    await tab.press('Discard text');

    await server.kill();
    const later = await source.visit(`http://${follower.endpoint}/console/#/`);
    await later.sees('is behind the cluster that it follows, or cannot reach it');
    await later.go('keys?key=/app/key&tab=history');
    await later.sees(/Revision 3 Current.*Revision 2.*first/);
    await later.go('top');
    await later.sees('/app/');
  });
});
