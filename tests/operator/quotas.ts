/** The feature `quotas` of the campaign: one quota counts the clients' writes, and another belongs to a tenant that has no room. */
import { decode, encode } from './gateway.js';
import { KEY_PREFIX, Violation } from './ledger.js';
import type { Machine } from './machine.js';
import type { Site } from './site.js';

const FULL_PREFIX = 'full/';
const PROMISE = 'quotas hold';

export async function setQuotas(site: Site): Promise<void> {
  await site.insist('_kv/quota/set', { prefix: encode(KEY_PREFIX), max_bytes: 1e9 });
  await site.insist('_kv/quota/set', { prefix: encode(FULL_PREFIX), max_bytes: 1 });
}

/** Checks that each member of a healthy cluster has both quotas, that its count equals a recount, and that it refuses the full tenant. */
export async function checkQuotas(site: Site): Promise<void> {
  for (const machine of site.fleet) {
    await site.until(`the quotas of ${machine.label} can be checked`, () =>
      checkMember(machine).catch((error: unknown) => {
        if (error instanceof Violation) throw error;
        return !machine.isReady;
      }),
    );
  }
  site.count('event: the quotas are recounted');
}

/** Resolves with false, or rejects with the error of a request, if it has to be repeated. */
async function checkMember({ gateway, label }: Machine): Promise<boolean> {
  const { header, quotas = [] } = await gateway.call('_kv/quota/list', {});
  const quota = quotas.find(({ prefix }) => decode(prefix) === KEY_PREFIX);
  if (quota === undefined || quotas.length !== 2) {
    throw new Violation(PROMISE, `${label} has ${quotas.length} of 2 quotas`);
  }
  if (quotas.some(({ counting }) => counting === true)) return false;
  const range = { key: quota.prefix, range_end: encode('w0'), revision: header?.revision };
  const { kvs = [] } = await gateway.call('kv/range', range);
  const bytes = kvs.reduce((sum, { key, value }) => sum + atob(key).length + atob(value).length, 0);
  const counted = `${quota.used_keys ?? 0} keys and ${quota.used_bytes ?? 0} bytes`;
  const recounted = `${kvs.length} keys and ${bytes} bytes`;
  if (counted !== recounted) {
    throw new Violation(PROMISE, `${label} has counted ${counted}, but holds ${recounted}`);
  }
  try {
    await gateway.call('kv/put', { key: encode(`${FULL_PREFIX}key`) });
  } catch (error) {
    return String(error).includes('prefix quota exceeded');
  }
  throw new Violation(PROMISE, `${label} accepts a key that exceeds its quota`);
}
