/** Goal: a follower reports the risks of its promotion, and refuses a bump that is certain to reuse revisions. */
import { checkPeerCertificates } from '@kv/base/preflight';
import { kvService, type MemberListResponse, type StatusResponse } from '@kv/proto';
import { PromotionResponse_Phase as Phase, promotionService } from '@kv/proto/promotion';
import { expect, it, vi } from 'vitest';
import { FollowerBench } from '../../../test/follower-bench.js';
import { put } from '../../testing/requests.js';
// The member loads this on the first request, which would take real time while the simulated time runs out.
import './promotion-service.js';

async function following(config: Partial<FollowerBench['config']> = {}): Promise<FollowerBench> {
  const bench = await FollowerBench.open();
  bench.config = { ...bench.config, ...config };
  await bench.follow();
  await bench.clock.advance(3000);
  return bench;
}

async function checksOf(bench: FollowerBench): Promise<Readonly<Record<string, string>>> {
  const checks = (await bench.status()).promotion?.checks ?? [];
  return Object.fromEntries(
    checks.map(({ check, outcome, cause, remedy }) => [check, `${outcome}: ${cause}; ${remedy}`]),
  );
}

it('warns of a peer URL on localhost, also after the flag has changed and after the promotion', async () => {
  const bench = await following({ advertiseClientUrls: ['http://192.0.2.1:2379'] });
  expect((await checksOf(bench))['peer-urls']).toMatch(/^warning: .*localhost:2380.*member update/);
  bench.crash();
  bench.config = { ...bench.config, initialAdvertisePeerUrls: ['http://192.0.2.1:2380'] };
  await bench.follow();
  await bench.clock.advance(10_000);
  await bench.outcome(bench.driver.promote());
  expect((await checksOf(bench))['peer-urls']).toContain('--peer-urls=http://192.0.2.1:2380');
});

it('names an older source, and says what it cannot check without the source', async () => {
  const bench = await following({ keepHistory: true });
  bench.rewrite = (name, response) =>
    name === 'Status' ? { ...response, version: '3.5.17' } : response;
  await bench.outcome(bench.driver.takeLastSnapshot());
  const { versions, users, compaction } = await checksOf(bench);
  expect([versions, users, compaction].map((text) => text?.split(':')[0])).toEqual([
    'warning',
    'passed',
    'warning',
  ]);
  bench.crash();
  bench.cut(true);
  await bench.follow();
  await bench.clock.advance(10_000);
  const checks = await checksOf(bench);
  for (const name of ['source-members', 'users', 'space'])
    expect(checks[name]).toMatch(/^not-checked/);
});

it('refuses a bump that stays below what the source has reported', async () => {
  const bench = await following();
  bench.isSlow = true;
  for (const value of 'abc') await bench.source.call(kvService.put, put('key', value));
  await bench.clock.advance(3000);
  bench.cut(true);
  const promote = (bumpRevision: bigint) =>
    bench.call(promotionService.advance, { bumpRevision, continues: false });
  await expect(promote(4n)).rejects.toThrow('--bump-revision well above 4');
  expect((await promote(5n)).phase).toBe(Phase.PROMOTED);
});

it('goes on following after an address has led to the follower itself', async () => {
  const bench = await following();
  const { header } = await bench.status();
  bench.cut(true);
  await bench.clock.advance(1000);
  bench.rewrite = (name, response) =>
    name === 'Status' ? { ...(response as StatusResponse), header } : response;
  bench.cut(false);
  await bench.clock.advance(5000);
  expect((await bench.status()).problem).toContain('leads to this follower itself');
  bench.rewrite = (_, response) => response;
  await bench.clock.advance(5000);
  expect((await bench.status()).state).toBe('following');
});

it('remembers that a lost source was itself a follower', async () => {
  const bench = await FollowerBench.open();
  const chained = { state: 'following', endpoints: ['http://origin:2379'] };
  bench.rewrite = (_, response) => ('hasGap' in response ? { ...response, ...chained } : response);
  await bench.follow();
  await bench.clock.advance(3000);
  bench.cut(true);
  await bench.clock.advance(3000);
  expect((await checksOf(bench))['chain']).toMatch(/^warning: .*origin:2379/);
});

it.each([
  ['https://127.0.0.1:12380', /^warning: .*--peer-urls=https:/],
  ['http://127.0.0.1:12381', /^warning: .*--peer-urls=.*12381/],
  ['http://localhost:2380', /--peer-urls=URL/],
])('compares the listed peer URL with a flag that has become %s', async (url, result) => {
  const bench = await following({ initialAdvertisePeerUrls: ['http://127.0.0.1:12380'] });
  bench.crash();
  bench.config = { ...bench.config, initialAdvertisePeerUrls: [url] };
  await bench.follow();
  expect((await checksOf(bench))['peer-urls']).toMatch(result);
});

it('says whom the promoted member refuses, before and after the promotion', async () => {
  const bench = await following();
  const { follower } = bench.context;
  const refusals = async (): Promise<readonly string[]> =>
    Object.keys(await checksOf(bench)).filter((name) => name === 'login' || name === 'access');
  expect(await refusals()).toEqual([]);
  bench.cut(true);
  follower.isRestricted = true;
  await bench.outcome(bench.driver.note({ isLocked: true }));
  expect(await refusals()).toEqual(['login', 'access']);
  await bench.outcome(bench.driver.promote());
  expect(await refusals()).toEqual(['login', 'access']);
  follower.verifiesCertificates = true;
  expect(await refusals()).toEqual(['login']);
  follower.isOpen = true;
  expect(await refusals()).toEqual([]);
});

it('warns only of the members that --follow has never led to, also while the source is down', async () => {
  const bench = await following();
  expect((await checksOf(bench))['source-members']).toMatch(/^passed/);
  bench.rewrite = (name, response) => {
    if (name !== 'MemberList') return response;
    const { members } = response as MemberListResponse;
    return { ...response, members: [...members, { ...members[0], ID: 7n, name: 'hidden' }] };
  };
  for (const isCut of [false, true]) {
    bench.cut(isCut);
    await bench.clock.advance(7000);
    expect((await checksOf(bench))['source-members']).toMatch(/^warning: .* lead to hidden, and/);
  }
});

it.each([
  [0.79, /^passed/],
  [0.81, /^warning: .*--quota-backend-bytes/],
])('judges a store that takes %d of its quota', async (share, result) => {
  const bench = await following();
  const { quota } = bench.context;
  vi.spyOn(quota, 'sizeBytes', 'get').mockReturnValue(Math.round(share * quota.limitBytes));
  expect((await checksOf(bench))['quota']).toMatch(result);
});

it("compares the free space with the source's size, and never refuses for it", async () => {
  const bench = await following();
  bench.rewrite = (name, response) =>
    name === 'Status' ? { ...response, dbSize: 10n ** 9n } : response;
  await bench.clock.advance(7000);
  const free = vi.spyOn(bench.context.ports.fileSystem, 'freeBytes').mockReturnValue(1e9);
  expect((await checksOf(bench))['space']).toMatch(/^passed/);
  free.mockReturnValue(1e9 - 1);
  expect((await checksOf(bench))['space']).toMatch(/^warning: space is short/);
  free.mockImplementation(() => {
    throw new Error('EIO');
  });
  expect((await checksOf(bench))['space']).toMatch(/^not-checked/);
});

it("knows the source's members as soon as it follows", async () => {
  const bench = await FollowerBench.open();
  await bench.follow();
  expect(await bench.status()).toMatchObject({
    state: 'following',
    sourceMembers: [{ name: 'default' }],
  });
});

it('lets the daemon judge its certificates for the listed peer URL', async () => {
  const bench = await following({ initialAdvertisePeerUrls: ['https://copy:2380'] });
  bench.context.follower.hostChecks = (urls) =>
    checkPeerCertificates(urls.map((what) => ({ what, verdict: 'rejected', reason: 'expired' })));
  expect((await checksOf(bench))['peer-certificates']).toMatch(/^warning: .*copy:2380.*expired/);
});
