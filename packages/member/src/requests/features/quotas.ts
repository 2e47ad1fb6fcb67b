/** The feature `quotas`: limits on the keys below a prefix. `state/prefix-quotas.ts` applies its entries, and DESIGN.md explains them. */
import { textOf, utf8 } from '@kv/base';
import type { Key, TableName } from '@kv/mvcc';
import { dictionaryFormat, releaseOf } from '@kv/mvcc/internal';
import type { FeatureEntry, SwitchableFeature } from '../feature.js';
import type { QuotaCount, SetQuota } from '../quota-changes.js';
import { defineEntry, defineFeature, type Decoders } from './define.js';

/** One row for each quota, with its prefix as the key. */
export const QUOTA_LIMITS: TableName = 'table/quota-limits';
/** One row with the use of all quotas. */
export const QUOTA_USE: TableName = 'table/quota-use';

/** The result of an entry that was refused: the cluster has the most quotas that it can have, or the quota to delete does not exist. */
const REFUSED: Uint8Array = Uint8Array.of(1);

/** A prefix has one character per byte, which JSON preserves. These entries are rare, so their size does not matter. */
function jsonCodec<Request>(): Pick<FeatureEntry<Request>, 'encode' | 'decode'> {
  return {
    encode: (request) => utf8(JSON.stringify(request)),
    decode: (bytes) => JSON.parse(textOf(bytes)) as Request,
  };
}

/** It has no cost, so that an operator can still limit a tenant that has filled the store. */
export const SET_QUOTA: FeatureEntry<SetQuota> = defineEntry({
  ...jsonCodec<SetQuota>(),
  field: 20_061,
  name: 'QuotaSet',
  apply: (request, { quotas, table, revision }) =>
    quotas.set(table(QUOTA_LIMITS), request, revision) ? undefined : REFUSED,
});

export const COUNT_QUOTA: FeatureEntry<QuotaCount> = defineEntry({
  ...jsonCodec<QuotaCount>(),
  field: 20_062,
  name: 'QuotaCount',
  apply(count, { quotas, table }) {
    quotas.counted(table(QUOTA_LIMITS), count);
    return undefined;
  },
});

export const DELETE_QUOTA: FeatureEntry<Key> = defineEntry({
  ...jsonCodec<Key>(),
  field: 20_063,
  name: 'QuotaDelete',
  apply: (prefix, { quotas, table }) =>
    quotas.delete(table(QUOTA_LIMITS), prefix) ? undefined : REFUSED,
});

export const quotas: SwitchableFeature & Decoders = defineFeature({
  name: 'quotas',
  // It came with the release of that format, but needs only the stored set of features.
  release: releaseOf(dictionaryFormat),
  flag: 'kvctl quota set',
  isWanted: () => false,
  turnOnField: 20_060,
  entries: [SET_QUOTA, COUNT_QUOTA, DELETE_QUOTA],
  tables: [QUOTA_LIMITS, QUOTA_USE],
  turnOff: (context) => {
    context.quotas.clear();
  },
});
