/** `@kv/embedded`: a durable store inside the application's process. */
export { openEmbedded } from './host/open.js';
export type { EmbeddedClient } from './host/open.js';
export type { EmbeddedOptions } from './host/options.js';
export { EmbeddedError } from './shared/embedded-error.js';
export type { EmbeddedErrorCode } from './shared/embedded-error.js';
