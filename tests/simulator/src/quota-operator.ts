/** A simulated operator who sets, changes and deletes quotas on the clients' keys, and turns their feature off and on, while faults occur. */
import type { UnaryMethod } from '@kv/proto';
import { featuresService } from '@kv/proto/features';
import { quotasService } from '@kv/proto/quotas';
import { quotas } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import type { FeatureModel } from './checkers/feature-model.js';
import type { FeatureOperatorParts } from './feature-operator.js';
import { LINE } from './workload.js';

const CALL_TIMEOUT_MS = 2000;
/** Some are nested, and one has no key that sorts after it. None covers the key of the probes, which must always fit. */
const PREFIXES: readonly string[] = ['a', 'a', 'ab', 'a\0', '\xff', '_', 'k/', LINE];

export interface QuotaOperatorParts extends FeatureOperatorParts {
  readonly features: FeatureModel;
}

export class QuotaOperator {
  readonly #parts: QuotaOperatorParts;
  readonly #actor: Actor = new Actor('quota-operator');
  #stopped = false;

  constructor(parts: QuotaOperatorParts) {
    this.#parts = parts;
  }

  start(): void {
    const { timeline, chance, everyMs } = this.#parts;
    timeline.after(chance.waitMs(everyMs), this.#actor, () => {
      if (this.#stopped) return;
      this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  #act(): void {
    const { chance, features } = this.#parts;
    const { name } = quotas;
    const prefix = Buffer.from(chance.pick(PREFIXES), 'latin1');
    const dice = chance.below(30);
    if (features.stored?.disabled.includes(name) === true && dice < 20) {
      this.#ask(featuresService.enable, { name });
    } else if (dice < 24) {
      // A key and its value have about six bytes.
      this.#ask(quotasService.set, {
        prefix,
        maxBytes: chance.pick([-1n, 0n, 5n, 10n, 11n, 17n, 40n]),
        maxKeys: chance.pick([-1n, 0n, 0n, 1n, 2n]),
        maxBytesPerSecond: chance.pick([0n, 0n, 0n, 0n, 10n]),
      });
    } else if (dice < 29) this.#ask(quotasService.delete, { prefix });
    else this.#ask(featuresService.disable, { name });
  }

  /** The response is ignored, because the log shows whether the request took effect. */
  #ask<Request>(method: UnaryMethod<Request, unknown>, request: Request): void {
    const { chance, fleet, connections, note } = this.#parts;
    // An older release has neither service.
    const candidates = fleet.members.filter(({ isOlder }) => !isOlder);
    if (candidates.length === 0) return;
    const machine = chance.pick(candidates);
    note(`the operator asks ${machine.name} for ${method.name} of quotas`);
    void connections.call(this.#actor, machine, method, request, CALL_TIMEOUT_MS);
  }
}
