/** The service that turns features on and off: its messages and its methods. It is not part of etcd's API, so the index omits it. */
import {
  FeatureListRequest,
  FeatureListResponse,
  FeatureSwitchRequest,
  FeatureSwitchResponse,
} from './gen/admin/v1/features.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

export {
  FeatureListRequest,
  FeatureListResponse,
  FeatureStatus,
  FeatureStatus_State,
  FeatureSwitchRequest,
  FeatureSwitchResponse,
} from './gen/admin/v1/features.js';

const SERVICE_NAME = 'kv.admin.v1.Features';

/** The methods of `kv.admin.v1.Features`. */
export const featuresService: {
  /** Returns the state of every feature, and what the last change still waits for. */
  readonly list: UnaryMethod<FeatureListRequest, FeatureListResponse>;
  /** Turns a feature off, whatever the members' flags say. `list` shows when that is complete. */
  readonly disable: UnaryMethod<FeatureSwitchRequest, FeatureSwitchResponse>;
  /** Allows a disabled feature again. */
  readonly enable: UnaryMethod<FeatureSwitchRequest, FeatureSwitchResponse>;
} = {
  list: method('unary', SERVICE_NAME, 'List', FeatureListRequest, FeatureListResponse),
  disable: method('unary', SERVICE_NAME, 'Disable', FeatureSwitchRequest, FeatureSwitchResponse),
  enable: method('unary', SERVICE_NAME, 'Enable', FeatureSwitchRequest, FeatureSwitchResponse),
};
