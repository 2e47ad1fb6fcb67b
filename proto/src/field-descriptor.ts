/** What a field of a message is, for code that reads and writes messages by the names of their fields. */

export interface FieldDescriptor {
  readonly number: number;
  /** As in the definition: `range_end`. */
  readonly name: string;
  /** `rangeEnd`. */
  readonly jsonName: string;
  readonly type:
    | 'bytes'
    | 'string'
    | 'bool'
    | 'int32'
    | 'uint32'
    | 'int64'
    | 'uint64'
    | 'enum'
    | 'message';
  /** Full name of the enum or message. */
  readonly of?: string;
  readonly repeated?: boolean;
  /** Full name of the oneof that the field is a member of. */
  readonly oneof?: string;
}
