/** Decides whether the member serves the web console, and at which address. */
import type { DaemonConfig } from './daemon-config.js';
import { isLocal } from './loopback.js';
import { invalid } from './report.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

export const CONSOLE_PATH = '/console/';

/** A member that other machines can reach serves the console only if the operator asks for it. */
export function servesConsole(settings: Settings): boolean {
  if (settings.given('enable-console')) return settings.isOn('enable-console');
  const urls = [
    ...settings.urls('listen-client-urls'),
    ...settings.urls('listen-client-http-urls'),
  ];
  return settings.isOn('enable-grpc-gateway') && urls.every(isLocal);
}

export function checkConsole(settings: Settings, problems: Problem[]): void {
  if (!settings.isOn('enable-console') || settings.isOn('enable-grpc-gateway')) return;
  problems.push(
    invalid(
      '--enable-console needs --enable-grpc-gateway, because the console uses the JSON gateway',
    ),
  );
}

/** Returns an address of the console that a browser on the member's machine can open, or undefined if there is none. */
export function consoleUrl(daemon: DaemonConfig): string | undefined {
  const { enableConsole, listenClientUrls, listenClientHttpUrls } = daemon;
  const urls = listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls;
  const url = urls.find(({ port }) => port !== undefined && port !== 0);
  if (enableConsole !== true || url?.port === undefined) return undefined;
  const host = ['', '0.0.0.0', '::'].includes(url.host) ? 'localhost' : url.host;
  const name = host.includes(':') ? `[${host}]` : host;
  return `${url.scheme}://${name}:${url.port.toString()}${CONSOLE_PATH}`;
}
