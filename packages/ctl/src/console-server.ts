/** The server behind `kvctl console`. It is built from packages above this one, so the program passes it in. */
import type { RawClient } from '@kv/client/raw';

/** What the command gives the server. `ConsoleOptions` of `@kv/proxy/console` describes each property. */
export interface ConsoleSettings {
  readonly client: RawClient;
  readonly connectAlone: (endpoint: string) => Promise<RawClient>;
  readonly port: number;
  readonly user: string | undefined;
  readonly isTls: boolean;
  readonly suspectAfterMs: number;
  readonly timeoutMs: number;
  readonly getPage: (
    endpoint: string,
    path: string,
    signal: AbortSignal,
  ) => Promise<{
    readonly status: number;
    readonly text: string;
    readonly date?: string | undefined;
  }>;
  readonly onOpened: () => void;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

export type ServeConsole = (
  settings: ConsoleSettings,
) => Promise<{ readonly address: string; close(): Promise<void> }>;
