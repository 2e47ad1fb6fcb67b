/** Internal entry point. Decodes, edits and displays the values that the Kubernetes API server stores. */
export { decode } from './decode.js';
export { forDisplay } from './display.js';
export { removeField, setField } from './edit.js';
export { parseFrame } from './frame.js';
export { fieldAt, isObject, jsonText, parseJson } from './json.js';
export { encodingOf, hiddenText, isSecret } from './recognize.js';

export type { KubernetesObject } from './decode.js';
export type { Frame } from './frame.js';
export type { Json, JsonObject, Path } from './json.js';
