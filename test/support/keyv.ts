import { Keyv } from 'keyv';

/** The specs of the cache also run with Keyv 5. docs/reference/store.md names the differences. */
export const IS_KEYV_6 = 'serialization' in new Keyv();
