/** The error of this package. */
import { brandError, CodedError } from '@kv/wire';

/**
 * - `not_editable`: the value is encrypted, compressed, CBOR, damaged or no Kubernetes object.
 * - `no_such_field`: the kind has no field at the path, or the list has no such item.
 * - `wrong_type`: the new content does not fit the field.
 */
export type KubernetesErrorCode = 'not_editable' | 'no_such_field' | 'wrong_type';

export class KubernetesError extends CodedError<KubernetesErrorCode> {
  static {
    brandError(this, '@kv/ctl.KubernetesError');
  }
}
