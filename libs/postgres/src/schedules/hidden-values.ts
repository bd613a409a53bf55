/** ORMs copy a failed statement and its parameters into their errors, and ours contain the data of schedules. */

/** Shorter texts in base64 are too short for the record of a schedule. */
const BASE64 = /[A-Za-z0-9+/]{24,}=*/g;
/** The server quotes the bytes of a row that it refuses. */
const BYTES = /\\x[\da-f]+/g;
/** The error of the driver is a field of the ORM's error, and has its parameters in a list. */
const DEPTH_MAX = 4;

/** Changes the error itself, because the application recognises it by its class and its fields. A client may have shortened a value. */
export function hideValues(error: unknown, values: readonly string[], depth = 0): void {
  if (typeof error !== 'object' || error === null || ArrayBuffer.isView(error) || depth > DEPTH_MAX) return;
  for (const [name, field] of Object.entries(Object.getOwnPropertyDescriptors(error))) {
    // Newer versions of Node have a getter for the stack.
    const content: unknown = name === 'stack' ? Reflect.get(error, name) : field.value;
    if (typeof content !== 'string') hideValues(content, values, depth + 1);
    else {
      const hidden = content
        .replace(BYTES, '?')
        .replace(BASE64, (text) => (values.some((one) => one.includes(text)) ? '?' : text));
      if (hidden !== content) Reflect.set(error, name, hidden);
    }
  }
}
