/** The account of one open stream, for all transports. */
import type { BudgetAccount, BudgetHolder, MemoryBudget } from '@kv/load';
import type { RpcError } from '../../errors.js';
import { STREAM_BYTES, noRoomError, shedError } from './costs.js';

/** A call that the budget can end. */
export interface SheddableCall {
  /** Cancels the call for its handler, drops what waits, and sends this status to the client. */
  abandon(error: RpcError): void;
}

/** A class, because an object with a closure would weigh twice as much, and there is one for each stream. */
export class CallHolder implements BudgetHolder {
  readonly client: string;
  readonly what: string;
  readonly #call: SheddableCall;

  constructor(client: string, what: string, call: SheddableCall) {
    this.client = client;
    this.what = what;
    this.#call = call;
  }

  shed(): void {
    this.#call.abandon(shedError);
  }
}

/** Reserves the standing cost of a stream, plus `extraBytes`. If there is no room, it abandons the call and returns undefined. */
export function openStreamAccount(
  budget: MemoryBudget,
  client: string,
  call: SheddableCall,
  extraBytes = 0,
): BudgetAccount | undefined {
  const account = budget.open(new CallHolder(client, 'a stream', call));
  if (account.reserve(STREAM_BYTES + extraBytes)) return account;
  account.close();
  call.abandon(noRoomError);
  return undefined;
}
