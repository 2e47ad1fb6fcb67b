/** `alarm`: lists and disarms the alarms that members have raised. */
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmResponse,
  AlarmType,
  maintenanceService,
  type AlarmMember,
} from '@kv/proto/maintenance';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import { ask, noArguments } from './shared/calls.js';

/** `alarm list`: alarms of all members. */
export async function list(context: CommandContext): Promise<ExitCode> {
  if (context.args.length > 0) throw badArgs('alarm list command accepts no arguments');
  const session = await context.open();
  const request = AlarmRequest.create({
    action: AlarmRequest_AlarmAction.GET,
    alarm: AlarmType.NONE,
  });
  session.printer.alarms(await ask(session, maintenanceService.alarm, request));
  return ExitCode.success;
}

/** `alarm disarm`: clears every active alarm, one after the other. */
export async function disarm(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'alarm disarm command accepts no arguments');
  const session = await context.open();
  const alarm = (request: AlarmRequest): Promise<AlarmResponse> =>
    ask(session, maintenanceService.alarm, request);
  const raised = await alarm(
    AlarmRequest.create({ action: AlarmRequest_AlarmAction.GET, alarm: AlarmType.NONE }),
  );
  const disarmed: AlarmMember[] = [];
  for (const { memberID, alarm: type } of raised.alarms) {
    const { alarms } = await alarm(
      AlarmRequest.create({
        action: AlarmRequest_AlarmAction.DEACTIVATE,
        memberID,
        alarm: type,
      }),
    );
    disarmed.push(...alarms);
  }
  // The result has no header, because it combines several responses.
  session.printer.alarms(AlarmResponse.create({ alarms: disarmed }));
  return ExitCode.success;
}
