/** The service that shows traffic and space by prefix and by client. It is not part of etcd's API, so the index omits it. */
import {
  SpaceRequest,
  SpaceResponse,
  TrafficRequest,
  TrafficResponse,
} from './gen/admin/v1/top.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

export type {
  KeyGrouping,
  SpaceCounts,
  SpaceResponse,
  TrafficCounts,
  TrafficResponse,
} from './gen/admin/v1/top.js';

const SERVICE_NAME = 'kv.admin.v1.Top';

/** The methods of `kv.admin.v1.Top`. */
export const topService: {
  /** Counts the operations that one member serves during the requested time, and then responds. */
  readonly traffic: UnaryMethod<TrafficRequest, TrafficResponse>;
  /** Adds up the stored versions of keys by prefix. */
  readonly space: UnaryMethod<SpaceRequest, SpaceResponse>;
} = {
  traffic: method('unary', SERVICE_NAME, 'Traffic', TrafficRequest, TrafficResponse),
  space: method('unary', SERVICE_NAME, 'Space', SpaceRequest, SpaceResponse),
};
