/**
 * `Maintenance.Downgrade`: validates, enables or cancels a downgrade of the cluster by one minor version. It only
 * records the target version in the Raft log. The version monitor then lowers the cluster version, and the storage
 * version follows that.
 */
import type { Logger } from '@kv/base';
import { DowngradeRequest_DowngradeAction as Action, DowngradeResponse } from '@kv/proto';
import type { DowngradeRequest } from '@kv/proto';
import type { UnaryCall } from '@kv/rpc';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeDowngradeSet } from '../../requests/state-codec.js';
import type { Membership } from '../../state/membership.js';
import {
  downgradeTargetOf,
  parseClusterVersion,
  shortVersion,
} from '../../startup/version-text.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import { onBehalfOf } from '../../pipeline/abandoned-call.js';
import type { Proposer } from '../../replication/proposer.js';
import type { ResponseHeaders } from '../../context/header.js';
import { rpcErrorOf, type CallProblem } from '../../pipeline/status.js';

export interface DowngradeParts {
  readonly membership: Membership;
  readonly readIndex: ReadIndexRounds;
  readonly proposer: Proposer;
  readonly headers: ResponseHeaders;
  readonly logger: Logger;
  readonly currentRevision: () => number;
}

/** Handles a `Downgrade` request, and responds to it at once or later. */
export function downgrade(call: UnaryCall, request: DowngradeRequest, parts: DowngradeParts): void {
  const action: number = request.action;
  switch (action) {
    case Action.VALIDATE:
      validate(call, request.version, parts, () => {
        respond(call, parts);
      });
      return;
    case Action.ENABLE:
      validate(call, request.version, parts, (target) => {
        set(call, true, target, parts);
      });
      return;
    case Action.CANCEL:
      whenLinearizable(call, parts, () => {
        // Cancelling succeeds even if no downgrade is in progress, because etcd ignores that error too.
        if (parts.membership.downgrade.enabled) set(call, false, '', parts);
        else respond(call, parts);
      });
      return;
    default:
      call.fail(rpcErrorOf('unknownMethod'));
  }
}

function validate(
  call: UnaryCall,
  version: string,
  parts: DowngradeParts,
  then: (target: string) => void,
): void {
  const target = parseClusterVersion(version);
  if (target === undefined) {
    call.fail(rpcErrorOf('wrongDowngradeVersionFormat'));
    return;
  }
  if (parts.membership.clusterVersion === undefined) {
    call.fail(rpcErrorOf('clusterVersionUnavailable'));
    return;
  }
  whenLinearizable(call, parts, () => {
    const problem = problemOf(target, parts.membership);
    if (problem === undefined) then(target);
    else call.fail(rpcErrorOf(problem));
  });
}

function problemOf(target: string, membership: Membership): CallProblem | undefined {
  if (target !== downgradeTargetOf(membership.clusterVersion ?? '')) {
    return 'invalidDowngradeTargetVersion';
  }
  return membership.downgrade.enabled ? 'downgradeInProcess' : undefined;
}

function whenLinearizable(call: UnaryCall, parts: DowngradeParts, then: () => void): void {
  parts.readIndex.join({
    ready: then,
    failed: (failure) => {
      call.fail(rpcErrorOf(failure));
    },
  });
}

function set(call: UnaryCall, enabled: boolean, target: string, parts: DowngradeParts): void {
  const { proposer } = parts;
  const request = encodeDowngradeSet(enabled, target);
  proposer.propose(proposer.draft(RequestField.downgradeSet, request), {
    ...onBehalfOf(call),
    applied: () => {
      // The storage version now falls, which in etcd's guide is the signal to replace the program.
      if (enabled) {
        parts.logger.log(
          'warn',
          'a downgrade is enabled, but etcd cannot open the store of this member',
          {
            hint: 'do not start etcd on this data directory. The way back to etcd is "kvutl export"',
          },
        );
      }
      respond(call, parts);
    },
    failed: (failure) => {
      call.fail(rpcErrorOf(failure));
    },
  });
}

function respond(call: UnaryCall, { headers, membership, currentRevision }: DowngradeParts): void {
  call.reply(
    DowngradeResponse.encode({
      header: headers.message(currentRevision()),
      version: shortVersion(membership.clusterVersion ?? ''),
    }).finish(),
  );
}
