/** The format for programs: one line of JSON. */
import { fromText } from '@kv/cli';
import type { MemberListResponse } from '@kv/proto/cluster';
import type { DeleteRangeResponse, PutResponse, RangeResponse, TxnResponse } from '@kv/proto/kv';
import type {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
} from '@kv/proto/lease';
import type { AlarmResponse } from '@kv/proto/maintenance';
import type { WatchResponse } from '@kv/proto/watch';
import * as shapes from './json-shapes.js';
import { addJson, always, unlessEmpty, type Json } from './json-value.js';
import { writeInPieces } from './pieces.js';
import {
  OptionsPrinter,
  type EndpointHashKV,
  type EndpointHealth,
  type EndpointStatus,
  type Printer,
} from './printer.js';
import type { Report } from './reports.js';

const { object } = shapes;

/** Only responses about members use `hex`, and then print their IDs as hexadecimal strings. */
export class JsonPrinter extends OptionsPrinter implements Printer {
  readonly format = 'json';

  #print(value: Json): void {
    writeInPieces(this.output, (add) => {
      addJson(value, add);
      add('\n');
    });
  }

  get(answer: RangeResponse): void {
    this.#print(shapes.range(answer));
  }

  put(answer: PutResponse): void {
    this.#print(shapes.put(answer));
  }

  del(answer: DeleteRangeResponse): void {
    this.#print(shapes.deleteRange(answer));
  }

  txn(answer: TxnResponse): void {
    this.#print(shapes.txn(answer));
  }

  watch({ header, events, ...rest }: WatchResponse): void {
    this.#print(
      object(
        always('Header', header === undefined ? null : object(...shapes.headerMembers(header))),
        always('Events', orNull(events.map(shapes.event))),
        always('CompactRevision', rest.compactRevision),
        always('Canceled', rest.canceled),
        always('Created', rest.created),
        always('CancelReason', fromText(rest.cancelReason)),
      ),
    );
  }

  leaseGrant({ header, ID, TTL, error }: LeaseGrantResponse): void {
    const members = [always('ID', ID), always('TTL', TTL), always('Error', fromText(error))];
    this.#print(object(...shapes.headerMembers(header), ...members));
  }

  leaseRevoke(_id: bigint, { header }: LeaseRevokeResponse): void {
    this.#print(object(shapes.header(header)));
  }

  leaseKeepAlive({ header, ID, TTL }: LeaseKeepAliveResponse): void {
    this.#print(object(...shapes.headerMembers(header), always('ID', ID), always('TTL', TTL)));
  }

  leaseTimeToLive({ header, ID, TTL, grantedTTL, keys }: LeaseTimeToLiveResponse): void {
    this.#print(
      object(
        ...shapes.headerMembers(header),
        always('id', ID),
        always('ttl', TTL),
        always('granted-ttl', grantedTTL),
        always('keys', orNull(keys)),
      ),
    );
  }

  leaseList({ header, leases }: LeaseLeasesResponse): void {
    const list = leases.map(({ ID }) => object(always('id', ID)));
    this.#print(object(...shapes.headerMembers(header), always('leases', list)));
  }

  memberList({ header, members }: MemberListResponse): void {
    this.#print(
      this.hex
        ? object(
            always('header', shapes.hexHeader(header)),
            always('members', members.map(shapes.hexMember)),
          )
        : object(shapes.header(header), unlessEmpty('members', members.map(shapes.member))),
    );
  }

  alarms({ header, alarms }: AlarmResponse): void {
    const list = alarms.map(({ memberID, alarm }) =>
      object(unlessEmpty('memberID', memberID), unlessEmpty('alarm', alarm)),
    );
    this.#print(object(shapes.header(header), unlessEmpty('alarms', list)));
  }

  endpointHealth(list: readonly EndpointHealth[]): void {
    const items = list.map(({ endpoint, health, took, error }) =>
      object(
        always('endpoint', endpoint),
        always('health', health),
        always('took', took),
        unlessEmpty('error', error),
      ),
    );
    this.#print(orNull(items));
  }

  endpointStatus(list: readonly EndpointStatus[]): void {
    const items = list.map(({ endpoint, status }) =>
      object(always('Endpoint', endpoint), always('Status', shapes.status(status))),
    );
    this.#print(orNull(items));
  }

  endpointHashKV(list: readonly EndpointHashKV[]): void {
    const items = list.map(({ endpoint, hashKV }) =>
      object(always('Endpoint', endpoint), always('HashKV', shapes.hashKV(hashKV))),
    );
    this.#print(orNull(items));
  }

  report({ json }: Report): void {
    this.#print(json({ hex: this.hex }));
  }
}

/** Go prints a nil slice as null. */
function orNull(list: readonly Json[]): Json {
  return list.length === 0 ? null : list;
}
