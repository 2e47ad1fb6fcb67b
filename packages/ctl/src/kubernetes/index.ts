/** Decodes, edits and displays the values that the Kubernetes API server stores. */
export { decode } from './decode.js';
export { forDisplay } from './display.js';
export { removeField, setField } from './edit.js';
export { KubernetesError } from './errors.js';
export { fieldAt, isList, isObject, jsonText, parseJson } from './json.js';
export { encodingOf, hiddenText, isSecret } from './recognize.js';

export type { Decoded, KubernetesObject } from './decode.js';
export type { DisplayOptions } from './display.js';
export type { Json, JsonObject, Path } from './json.js';
