/** What the common clients lose under each fault, on the production recipe and on etcd. */
import { join } from 'node:path';
import { need, needPrivateHost, type SkipReason } from '@kv/harness';
import { FAULTS } from '../clients/faults.js';
import { playTogether } from '../clients/private-rounds.js';
import { CLIENTS } from '../clients/programs.js';
import { ROUTES, type Route } from '../clients/protocol.js';
import { FALSE_START, type Outcome, type Plan } from '../clients/round.js';
import { HAPROXY } from '../clients/site.js';
import type { FaultResult } from '../clients/table.js';
import { inOrderOf } from '../contenders.js';
import { loadAverage } from '../machine.js';
import { matching, type Options } from '../options.js';
import type { ControlPlaneSetting } from './control-plane.js';

const STARTS_MAX = 3;

type Side = 'ours' | 'etcd';

const clientsOf = ({ clients }: Options): string[] => matching(Object.keys(CLIENTS), clients);

function routesOf(fault: string, { routes }: Options): Route[] {
  return matching(FAULTS[fault]?.hasAllRoutes === true ? ROUTES : (['endpoints'] as const), routes);
}

export function faultsOf(options: Options): string[] {
  const chosen = matching(Object.keys(FAULTS), options.scenarios);
  return chosen.filter((fault) => routesOf(fault, options).length > 0);
}

export function needClients({ routes }: Options): SkipReason {
  const balancer = matching(ROUTES, routes).includes('haproxy') ? [HAPROXY] : [];
  return needPrivateHost() ?? need.programs('nft', 'setpriv', ...balancer) ?? need.diskFaults();
}

export async function installClients(options: Options): Promise<void> {
  for (const name of clientsOf(options)) await CLIENTS[name]?.install();
}

async function playAfterFalseStarts(
  plans: readonly Plan[],
  say: (line: string) => void,
): Promise<Outcome[]> {
  for (let start = 1; ; start++) {
    try {
      return await playTogether(plans);
    } catch (error) {
      const reason = new RegExp(`${FALSE_START}: .*`).exec(String(error))?.[0];
      if (reason === undefined || start === STARTS_MAX) throw error;
      say(`clients: starting again after ${reason}`);
    }
  }
}

export async function compareClients(
  fault: string,
  { options, daemonOf, say }: ControlPlaneSetting,
): Promise<FaultResult> {
  const { logFolder } = options;
  const sides: readonly Side[] = options.withoutEtcd ? ['ours'] : ['ours', 'etcd'];
  const outcomes: Record<Side, Outcome[]> = { ours: [], etcd: [] };
  for (let round = 0; round < options.rounds; round++) {
    const planOf = (side: Side): Plan => ({
      fault,
      daemon: daemonOf(side),
      clients: clientsOf(options),
      routes: routesOf(fault, options),
      logFolder: logFolder && join(logFolder, fault, `${side}-${round + 1}`),
    });
    const groups = options.isTogether ? [sides] : inOrderOf(round, sides).map((side) => [side]);
    for (const group of groups) {
      say(
        `clients: ${fault}, round ${round + 1}, load average ${loadAverage()}, ${group.join(' and ')}`,
      );
      const played = await playAfterFalseStarts(group.map(planOf), say);
      for (const [n, side] of group.entries()) outcomes[side].push(...played.slice(n, n + 1));
    }
  }
  return { fault, ...outcomes };
}
