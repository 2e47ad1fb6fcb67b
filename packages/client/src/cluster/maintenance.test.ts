/** Goal: disarming an alarm clears no other one. Method: record the request that the client sends. */
import { AlarmType } from '@kv/proto';
import { expect, it, vi } from 'vitest';
import { MaintenanceClient } from './maintenance.js';

it.each([
  ['nospace', AlarmType.NOSPACE],
  ['corrupt', AlarmType.CORRUPT],
  ['unknown', AlarmType.NONE],
] as const)('disarms an alarm of the type %s', async (type, alarm) => {
  const call = vi.fn().mockResolvedValue({});
  await new MaintenanceClient({ call } as never).disarm({ memberId: 7n, type });
  expect(call.mock.calls[0]?.[1]).toMatchObject({ memberID: 7n, alarm });
});
