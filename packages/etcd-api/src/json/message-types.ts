// The generated descriptors are linked into lookup tables when a message type is first used.
import { ENUM_VALUES, type FieldDescriptor, MESSAGE_FIELDS } from '../generated/descriptors.js';

export interface Field {
  readonly name: string;
  readonly jsonName: string;
  readonly type: FieldDescriptor['type'];
  /** The tag of one value. A repeated number may also be packed under another tag. */
  readonly tag: number;
  readonly repeated: boolean;
  readonly oneof: string | undefined;
  readonly message: MessageType | undefined;
  readonly enumValues: ReadonlyMap<string, number> | undefined;
}

export interface MessageType {
  readonly byNumber: ReadonlyMap<number, Field>;
  /** A field is found by its name in the .proto file and by that name in lowerCamelCase. */
  readonly byName: ReadonlyMap<string, Field>;
}

export const LENGTH_DELIMITED = 2;

const linked: Map<string, MessageType> = new Map();

export function messageType(name: string): MessageType {
  const known = linked.get(name);
  if (known !== undefined) return known;
  const type = { byNumber: new Map<number, Field>(), byName: new Map<string, Field>() };
  // A transaction contains transactions, so the type is registered before its fields are linked.
  linked.set(name, type);
  for (const descriptor of MESSAGE_FIELDS[name]!) {
    const field = linkField(descriptor);
    type.byNumber.set(descriptor.number, field);
    type.byName.set(field.name, field).set(field.jsonName, field);
  }
  return type;
}

function linkField({ number, name, type, of, repeated, oneof }: FieldDescriptor): Field {
  const isDelimited = type === 'bytes' || type === 'string' || type === 'message';
  return {
    name,
    jsonName: name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
    type,
    tag: number * 8 + (isDelimited ? LENGTH_DELIMITED : 0),
    repeated: repeated === true,
    oneof,
    message: type === 'message' ? messageType(of!) : undefined,
    enumValues: type === 'enum' ? new Map(Object.entries(ENUM_VALUES[of!]!)) : undefined,
  };
}
