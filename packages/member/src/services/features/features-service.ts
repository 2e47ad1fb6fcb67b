/** `kv.admin.v1.Features`: lists the features, and proposes the entries that disable and enable them. */
import type { AuthState } from '@kv/auth';
import { hexOf } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import {
  FeatureListRequest,
  FeatureListResponse,
  FeatureStatus_State as State,
  FeatureSwitchRequest,
  FeatureSwitchResponse,
  type FeatureStatus,
} from '@kv/proto/features';
import { RpcCode, RpcError, type UnaryCall, type UnaryHandler } from '@kv/rpc';
import type { MemberRecord } from '../../ports/member-record.js';
import type { Proposer } from '../../replication/proposer.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import { encodeFeatureSwitch } from '../../requests/feature-codec.js';
import {
  featureSwitches,
  featuresUsedIn,
  isDisabledIn,
  releaseWith,
  storedFeatures,
  switchableFeatures,
  usersAndRoles,
  type Feature,
} from '../../requests/features.js';
import { following } from '../../requests/features/following.js';
import { FEATURE_SWITCH_FIELD } from '../../requests/features/feature-switches.js';
import { CallWaiter } from '../../pipeline/call-waiter.js';
import type { ResponseHeaders } from '../../context/header.js';
import { decoding } from '../../pipeline/request-bytes.js';
import { rpcErrorOf } from '../../pipeline/status.js';
import type { LogPurge } from '../../tasks/features/log-purge.js';

/** The auth revision of a cluster in which no user or role has ever been changed. */
const FIRST_AUTH_REVISION = 1;

export interface FeaturesServiceParts {
  readonly store: MvccStore;
  readonly auth: Pick<AuthState, 'revision'>;
  readonly proposer: Proposer;
  readonly readIndex: ReadIndexRounds;
  readonly headers: ResponseHeaders;
  readonly purge: Pick<LogPurge, 'waitsFor'>;
  /** Returns the other members that have not announced support for this feature. */
  readonly lacking: (feature: Feature) => readonly MemberRecord[];
  /** Returns the other members to which this member has no connection. */
  readonly disconnected: () => readonly MemberRecord[];
}

export class FeaturesService {
  readonly #parts: FeaturesServiceParts;

  constructor(parts: FeaturesServiceParts) {
    this.#parts = parts;
  }

  readonly list: UnaryHandler = this.#handler(FeatureListRequest, (call) => {
    this.#list(call);
  });

  readonly disable: UnaryHandler = this.#handler(FeatureSwitchRequest, (call, { name }) => {
    this.#switch(call, name, false);
  });

  readonly enable: UnaryHandler = this.#handler(FeatureSwitchRequest, (call, { name }) => {
    this.#switch(call, name, true);
  });

  /** Every method starts with a linearizable read, so that it sees the newest set of features and of members. */
  #handler<Request>(
    type: { readonly decode: (bytes: Uint8Array) => Request },
    serve: (call: UnaryCall, request: Request) => void,
  ): UnaryHandler {
    return decoding(type, (call, request) => {
      this.#parts.readIndex.join({
        ready: () => {
          if (!call.cancelled) serve(call, request);
        },
        failed: (failure) => {
          call.fail(rpcErrorOf(failure));
        },
      });
    });
  }

  #list(call: UnaryCall): void {
    const { store, auth, headers, purge } = this.#parts;
    // Read the store now, because it may be closed by the time the other members have responded.
    const header = headers.message(store.revision);
    const used = featuresUsedIn(store);
    const disabled = storedFeatures(store)?.disabled ?? [];
    const users: FeatureStatus = {
      name: usersAndRoles.name,
      state: auth.revision > FIRST_AUTH_REVISION ? State.ENABLED : State.UNUSED,
      inEtcd: true,
    };
    void purge.waitsFor().then((waitsFor) => {
      const stateOf = (name: string): State => {
        if (!disabled.includes(name)) return used.includes(name) ? State.ENABLED : State.UNUSED;
        return waitsFor.length > 0 ? State.DISABLING : State.DISABLED;
      };
      // No flag turns `following` on in an existing cluster, so only a follower's own cluster lists it.
      const listed = switchableFeatures.filter(
        (each) => each !== following || stateOf(each.name) !== State.UNUSED,
      );
      const own = listed.map(({ name }) => ({
        name,
        state: stateOf(name),
        inEtcd: false,
      }));
      const response = { header, features: [...own, users], waitsFor: [...waitsFor] };
      call.reply(FeatureListResponse.encode(response).finish());
    });
  }

  #switch(call: UnaryCall, name: string, isAllowed: boolean): void {
    const { store, proposer, headers } = this.#parts;
    const reply = (): void => {
      call.reply(
        FeatureSwitchResponse.encode({ header: headers.message(store.revision) }).finish(),
      );
    };
    const feature = switchableFeatures.find((each) => each.name === name);
    if (feature === undefined) {
      call.fail(notSwitchable(name));
      return;
    }
    // If the feature is already in the requested state, propose nothing. A needless entry would still exclude members
    // of older releases for good, and etcd members until every member has discarded that entry from its log.
    if (isDisabledIn(store, feature) !== isAllowed) {
      reply();
      return;
    }
    const refusal = this.#findRefusal(feature);
    if (refusal !== undefined) {
      call.fail(new RpcError(RpcCode.failedPrecondition, refusal));
      return;
    }
    const draft = proposer.draft(FEATURE_SWITCH_FIELD, encodeFeatureSwitch(name, isAllowed));
    proposer.propose(draft, new CallWaiter(call, reply));
  }

  /**
   * Returns an error message if some member might be unable to apply the entry that switches the feature, and otherwise
   * undefined.
   */
  #findRefusal(feature: Feature): string | undefined {
    const { store, lacking, disconnected } = this.#parts;
    const older = [...new Set([...lacking(featureSwitches), ...lacking(feature)])];
    if (older.length > 0) {
      return (
        `features cannot be switched until every member runs ${releaseWith([featureSwitches.name, feature.name])}. ` +
        `These run etcd or an older release, or have not connected yet: ${namesOf(older)}. Upgrade, start or remove them; nothing was changed`
      );
    }
    // While the feature is in use, no member's data directory can be exported for etcd. If it is not in use, a member
    // that is down may have been exported, and would come back as etcd and panic on the entry that switches the
    // feature.
    const absent = featuresUsedIn(store).includes(feature.name) ? [] : disconnected();
    if (absent.length === 0) return undefined;
    return (
      `${feature.name} is not in use, so a member that is down could come back as etcd, which cannot apply this change. ` +
      `Start or remove ${namesOf(absent)}; nothing was changed`
    );
  }
}

function namesOf(members: readonly MemberRecord[]): string {
  return members.map(({ name, id }) => `${name} (${hexOf(id)})`.trim()).join(', ');
}

function notSwitchable(name: string): RpcError {
  const names = switchableFeatures.map((feature) => feature.name).join(', ');
  return new RpcError(
    RpcCode.invalidArgument,
    name === usersAndRoles.name
      ? `${name} cannot be switched, and need not be: etcd has users and roles too, so \`kvutl export\` keeps them. To turn authentication on or off, use \`kvctl auth\``
      : `there is no feature ${JSON.stringify(name.slice(0, 100))} that can be switched; there is ${names}`,
  );
}
