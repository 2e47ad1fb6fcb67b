/** The SETTINGS with which a server begins. */
import { SettingId, FRAME_PAYLOAD_BYTES_MAX, settingsPayload } from '../http2/frame.js';
import type { ConnectionLimits } from './limits.js';

/** This is the largest value that SETTINGS can carry, and counts as no limit. */
const STREAMS_UNLIMITED = 2 ** 32 - 1;

export function ownSettings(limits: ConnectionLimits, concurrentStreamsMax: number): Buffer {
  const settings: [id: number, value: number][] = [
    [SettingId.headerTableSize, limits.headerTableBytes],
    [SettingId.initialWindowSize, limits.streamWindowBytes],
    [SettingId.maxFrameSize, FRAME_PAYLOAD_BYTES_MAX],
    [SettingId.maxHeaderListSize, limits.headerListBytesMax],
  ];
  // Without a limit none is announced: a client that tries it out (h2spec) would open all of 2^32 streams.
  if (concurrentStreamsMax < STREAMS_UNLIMITED) {
    settings.push([SettingId.maxConcurrentStreams, concurrentStreamsMax]);
  }
  return settingsPayload(settings);
}
