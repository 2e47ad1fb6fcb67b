/** Describes the rows of a method once, and runs them over gRPC, through the gateway and through the proxy. */
import { kvService, type MethodDescriptor } from '@kv/proto';
import { completed, grpcApi, isOursOnly, nameOf, responsesOf, type Api } from './api.js';
import { gatewayApi } from './gateway-api.js';
import { GATEWAY_ROUTES } from './manual.js';
import type { Cost, Meter } from './meter.js';
import { callsOf, check, costOf, repeat } from './stage.js';
import type { Facts, Row, SceneName, Stage } from './stage.js';

interface Common<Request> {
  readonly variant?: string;
  readonly scene: SceneName;
  /** The number of requests. The default is that of small requests. */
  readonly count?: number | ((facts: Facts) => number);
  readonly request?: (facts: Facts, n: number) => Partial<Request>;
  /** Neither of these is measured. */
  readonly before?: (stage: Stage) => Promise<unknown>;
  readonly after?: (stage: Stage) => Promise<unknown>;
  readonly isAlone?: boolean;
  /** The row also runs through the gateway and the proxy, as the first row of a method does. */
  readonly isEverywhere?: boolean;
  /** The row talks to another process than the scene's member. */
  readonly target?: (stage: Stage) => { readonly url: string; readonly meter: Meter };
}

/** Each request is a call of its own. */
export interface Calls<Request, Response> extends Common<Request> {
  readonly inFlight?: number;
  /** These are not measured. With one of them, the requests are sent one at a time. */
  readonly beforeEach?: (stage: Stage, n: number) => Promise<unknown>;
  readonly afterEach?: (stage: Stage, n: number, response: Response) => Promise<unknown>;
  /** Gets the first response, and all of them. Without it, any response with the status OK is right. */
  readonly isRight?: (response: Response, facts: Facts, all: readonly Response[]) => boolean;
}

/** The row decides how its requests are sent. */
export interface Custom<Request> extends Common<Request> {
  readonly drive: (stage: Stage, api: Api, requests: readonly Request[]) => Promise<void>;
}

export interface MethodRow {
  readonly method: MethodDescriptor;
  readonly settings: Pick<Common<unknown>, 'variant' | 'scene' | 'isAlone' | 'isEverywhere'>;
  requests(facts: Facts): unknown[];
  run(stage: Stage, connect: (url: string) => Api, url: string, meter: Meter): Promise<Cost>;
}

export function row<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  spec: Calls<NoInfer<Request>, NoInfer<Response>> | Custom<NoInfer<Request>>,
): MethodRow {
  const { count = callsOf } = spec;
  const countOf = (facts: Facts): number => (typeof count === 'number' ? count : count(facts));
  const requestOf = (facts: Facts, n: number): Request =>
    completed(method, spec.request?.(facts, n) ?? {});
  const requests = (facts: Facts): Request[] =>
    Array.from({ length: countOf(facts) }, (_, n) => requestOf(facts, n));

  function work(stage: Stage, api: Api, meter: Meter): Promise<void> {
    if ('drive' in spec) return spec.drive(stage, api, requests(stage));
    const { beforeEach, afterEach, isRight } = spec;
    const send = async (n: number): Promise<void> => {
      if (beforeEach) await meter.excluding(() => beforeEach(stage, n));
      const all = await responsesOf(api, method, requestOf(stage, n));
      const [response] = all;
      if (response === undefined) throw new Error(`request ${n} got no response`);
      check(isRight?.(response, stage, all) ?? true, `the response to request ${n}`);
      if (afterEach) await meter.excluding(() => afterEach(stage, n, response));
    };
    return repeat(countOf(stage), send, (beforeEach ?? afterEach) ? 1 : spec.inFlight);
  }

  return {
    method,
    settings: spec,
    requests,
    run: async (stage, connect, usualUrl, usualMeter) => {
      await spec.before?.(stage);
      const { url, meter } = spec.target?.(stage) ?? { url: usualUrl, meter: usualMeter };
      const api = connect(url);
      const cost = await costOf(stage, meter, () => work(stage, api, meter)).finally(() => {
        api.close();
      });
      await spec.after?.(stage);
      return cost;
    },
  };
}

/** Whether both proxies pass the method on. */
const isProxied = (method: MethodDescriptor): boolean =>
  !isOursOnly(method) && !method.service.startsWith('grpc.') && method !== kvService.rangeStream;

export function throughInterfaces(all: readonly MethodRow[]): Row[] {
  return all.flatMap((each) => {
    const { method, settings } = each;
    const common = {
      subject: nameOf(method),
      variant: settings.variant ?? '',
      scene: settings.scene,
      isOursOnly: isOursOnly(method),
      isAlone: settings.isAlone === true,
    };
    const onMember = (stage: Stage, api: typeof grpcApi): Promise<Cost> =>
      each.run(stage, (url) => api(url, stage.login), stage.member.clientUrl, stage.meter);
    const rows: Row[] = [
      { ...common, interface: 'gRPC', run: (stage) => onMember(stage, grpcApi) },
    ];
    const isFirst = all.find((other) => other.method === method) === each;
    // A new process for each interface would take more time than a round has.
    if (common.isAlone || !(isFirst || settings.isEverywhere === true)) return rows;
    if (GATEWAY_ROUTES.has(method.path))
      rows.push({ ...common, interface: 'gateway', run: (stage) => onMember(stage, gatewayApi) });
    if (isProxied(method)) {
      const run = async (stage: Stage): Promise<Cost> => {
        const { url, meter } = await stage.proxy();
        return each.run(stage, () => grpcApi(url, stage.login), url, meter);
      };
      rows.push({ ...common, interface: 'proxy', run });
    }
    return rows;
  });
}
