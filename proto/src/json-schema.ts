/** What a client needs to convert messages to and from JSON. It says less than `descriptors.ts`, and is a fraction of its size. */
export { adminSchema, coreSchema } from './gen/json-schema.js';
export type { JsonSchema } from './gen/json-schema.js';
