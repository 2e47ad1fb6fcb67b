/** The clock against which outgoing connections check certificates. Clients load this module, so it does not import the one of `@kv/base`. */
export const wallMs = (): number => Date.now();
