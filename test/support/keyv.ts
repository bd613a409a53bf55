import { Keyv } from 'keyv';

/** `npm run test:newest` has Keyv 6, whose differences docs/reference/store.md names. */
export const IS_KEYV_6 = 'serialization' in new Keyv();
